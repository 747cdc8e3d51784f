package format

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// plain removes a byte-order mark. It converts UTF-16 to UTF-8. Spreadsheets use UTF-16 for
// "Unicode text".
func plain(r io.Reader) *bufio.Reader {
	b := bufio.NewReaderSize(r, 64<<10)
	head, _ := b.Peek(3) // the next read returns the same error
	switch {
	case bytes.HasPrefix(head, []byte("\xef\xbb\xbf")):
		_, _ = b.Discard(3) // cannot fail: these bytes are buffered
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return bufio.NewReaderSize(unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Reader(b), 64<<10)
	}
	return b
}

// delimiter detects the delimiter of a CSV file. It is the most frequent of comma, semicolon and
// tab in the first line. Some spreadsheets write it in a separate first line such as sep=; and this
// line is skipped.
func delimiter(r *bufio.Reader) rune {
	head, _ := r.Peek(4096) // a shorter file fits completely
	line, _, _ := bytes.Cut(head, []byte("\n"))
	if sep, ok := bytes.CutPrefix(bytes.TrimSuffix(line, []byte("\r")), []byte("sep=")); ok && len(sep) == 1 && len(line) < len(head) {
		_, _ = r.Discard(len(line) + 1) // cannot fail: these bytes are buffered
		return rune(sep[0])
	}
	comma, most := ',', bytes.Count(line, []byte(","))
	for _, c := range ";\t" {
		if n := bytes.Count(line, []byte(string(c))); n > most {
			comma, most = c, n
		}
	}
	return comma
}

// NoNumbers counts cells and lines without a number, such as "unavailable", "NA", or nothing. They
// have no sample. A nil NoNumbers does not count.
type NoNumbers struct {
	Empty int64    `json:"empty"` // cells
	Text  int64    `json:"text"`  // cells and lines
	First []string `json:"first"` // the first of these texts, with their places

	Bad      int64  `json:"bad,omitempty"`       // lines that a node would refuse
	FirstBad string `json:"first_bad,omitempty"` // the first of them, and the reason
}

const firstNoNumbers = 5 // enough for people

// Any reports whether anything was counted.
func (n *NoNumbers) Any() bool { return n != nil && n.Empty+n.Text > 0 }

// add counts a place. at is the number of a line or row.
func (n *NoNumbers) add(place string, at int64, text string) {
	if n != nil && len(n.First) < firstNoNumbers {
		place = fmt.Sprint(place, " ", at)
	}
	n.Add(place, text)
}

// Refuse counts a line that is wrong.
func (n *NoNumbers) Refuse(text string, why error) {
	if n == nil {
		return
	}
	if n.Bad++; n.Bad == 1 {
		n.FirstBad = fmt.Sprintf("%.200q: %v", text, why)
	}
}

// Add counts a text at a place.
func (n *NoNumbers) Add(place, text string) {
	text = strings.TrimSpace(text)
	switch {
	case n == nil:
	case text == "":
		n.Empty++
	default:
		if n.Text++; len(n.First) < firstNoNumbers {
			n.First = append(n.First, fmt.Sprintf("%.60q in %s", text, place))
		}
	}
}

func (n *NoNumbers) String() string {
	s := fmt.Sprintf("%d empty cells", n.Empty)
	if n.Text > 0 {
		s += fmt.Sprintf(", and %d cells or lines that hold no number: %s", n.Text, strings.Join(n.First, ", "))
		if n.Text > int64(len(n.First)) {
			s += ", …"
		}
	}
	return s
}
