// Package textfile reads small text files as editors and shells save them: in UTF-8 with or
// without a byte order mark, or in UTF-16.
//
// Errors about a file's content never quote it, because it may be a secret.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Read returns the decoded text of a regular file of at most limit bytes. Pipes and devices
// are refused, because reading one can block. Errors are of type [*fs.PathError].
func Read(path string, limit int) (string, fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", nil, &fs.PathError{Op: "open", Path: path, Err: errors.Unwrap(err)}
	}
	if !info.Mode().IsRegular() {
		return "", nil, &fs.PathError{Op: "open", Path: path, Err: errors.New("not a regular file")}
	}
	text, err := read(path, limit)
	return text, info, err
}

func read(path string, limit int) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	raw, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return "", err
	}
	text, err := Decode(raw, limit)
	if err != nil {
		return "", &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

var errNotText = errors.New("it is binary, UTF-32 or malformed UTF-16: save it as UTF-8")

// Decode removes a byte order mark and converts UTF-16 to UTF-8. Other bytes pass unchanged,
// so a password in a legacy encoding keeps working; see [CheckUTF8].
func Decode(raw []byte, limit int) (string, error) {
	if len(raw) > limit {
		return "", fmt.Errorf("it has more than %d bytes", limit)
	}
	text := string(raw)
	if order := utf16Order(raw); order != nil {
		units := make([]uint16, len(raw)/2)
		for i := range units {
			units[i] = order.Uint16(raw[2*i:])
		}
		text = string(utf16.Decode(units))
		if len(raw)%2 != 0 || strings.ContainsRune(text, utf8.RuneError) {
			return "", errNotText
		}
	}
	if strings.ContainsRune(text, 0) {
		return "", errNotText
	}
	if !strings.Contains(text, "\n") { // lines end in CR alone
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return strings.TrimLeft(text, "\ufeff"), nil
}

// utf16Order recognises UTF-16 by its byte order mark, or by the zero bytes of two leading
// ASCII characters. It returns nil for other encodings.
func utf16Order(raw []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(raw, []byte{0xff, 0xfe}), len(raw) >= 4 && raw[1] == 0 && raw[3] == 0:
		return binary.LittleEndian
	case bytes.HasPrefix(raw, []byte{0xfe, 0xff}), len(raw) >= 4 && raw[0] == 0 && raw[2] == 0:
		return binary.BigEndian
	}
	return nil
}

// CheckUTF8 reports the first line that is not valid UTF-8.
func CheckUTF8(text string) error {
	n := 0
	for line := range strings.Lines(text) {
		if n++; !utf8.ValidString(line) {
			return fmt.Errorf("line %d is not valid UTF-8: save the file as UTF-8", n)
		}
	}
	return nil
}
