package line

import "bytes"

// cut is Cut for the reader's text.
func (r *Reader) cut(text []byte) (line, rest []byte) {
	if r.unclosed { // no closing quote follows, so later lines need not search for one
		line, rest, _ = bytes.Cut(text, []byte{'\n'})
	} else {
		line, rest, r.unclosed = Cut(text)
	}
	return line, rest
}

// Cut returns the first line of a text without its line ending, and the rest of the text. A quoted
// value may contain line endings. If a quote is never closed, the line ends at the first line
// ending. So only this line is lost.
func Cut(text []byte) (line, rest []byte, unclosed bool) {
	first := bytes.IndexByte(text, '\n')
	if first < 0 {
		return text, nil, false
	}
	if i := bytes.IndexByte(text[:first], '"'); i < 0 || text[start(text)] == '#' {
		return text[:first], text[first+1:], false
	}
	inFields, inText := false, false
	for i := start(text); i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\n' && !inText:
			return text[:i], text[i+1:], false
		case c == '\\' && i+1 < len(text) && escapes(text[i+1], inText):
			i++
		case c == '"' && inText:
			inText = false
		case c == '"' && inFields && text[i-1] == '=':
			inText = true
		case c == ' ':
			inFields = true
		}
	}
	if !inText {
		return text, nil, false
	}
	return text[:first], text[first+1:], true
}

// start returns the index at which the measurement begins.
func start(text []byte) int {
	i := 0
	for i < len(text)-1 && text[i] == ' ' {
		i++
	}
	return i
}

// escapes reports whether a backslash before this character has a special meaning.
func escapes(next byte, inText bool) bool {
	if inText {
		return next == '"' || next == '\\'
	}
	return next == ' ' || next == ',' || next == '='
}
