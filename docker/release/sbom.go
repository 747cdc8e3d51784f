package main

import (
	"bytes"
	"debug/buildinfo"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// writeSBOM lists the modules that the linker has put into any of the programs, as CycloneDX.
func (r release) writeSBOM() error {
	programs, err := filepath.Glob(r.prefix + "-*/minitrue*")
	if err != nil {
		return err
	}
	versions := map[string]string{}
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return err
		}
		versions["stdlib"] = strings.TrimPrefix(info.GoVersion, "go")
		for _, m := range info.Deps {
			versions[m.Path] = m.Version
		}
	}
	var modules []cdx.Component
	for _, path := range slices.Sorted(maps.Keys(versions)) {
		modules = append(modules, component(cdx.ComponentTypeLibrary, path, versions[path]))
	}
	bom := cdx.NewBOM()
	bom.Components = &modules
	bom.Metadata = &cdx.Metadata{
		Timestamp: r.time.Format(time.RFC3339),
		Component: new(component(cdx.ComponentTypeApplication, "github.com/minitrue/minitrue", r.version)),
	}
	var text bytes.Buffer
	if err := cdx.NewBOMEncoder(&text, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6); err != nil {
		return err
	}
	return os.WriteFile(r.prefix+".cdx.json", text.Bytes(), 0o644)
}

func component(kind cdx.ComponentType, path, version string) cdx.Component {
	url := "pkg:golang/" + path + "@" + strings.ReplaceAll(version, "+", "%2B")
	return cdx.Component{BOMRef: url, Type: kind, Name: path, Version: version, PackageURL: url}
}
