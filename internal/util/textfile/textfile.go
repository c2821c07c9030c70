// Package textfile reads small text files as editors and shells save them: in UTF-8 with or
// without a byte order mark, or in UTF-16 with a byte order mark.
//
// Errors about a file's content never quote it, because it may be a secret.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// Decode removes a byte order mark and converts UTF-16 to UTF-8. Other bytes pass unchanged,
// so a password in a legacy encoding keeps working; see [CheckUTF8].
func Decode(raw []byte, limit int) (string, error) {
	if len(raw) > limit {
		return "", fmt.Errorf("it has more than %d bytes", limit)
	}
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil {
		return "", err
	}
	text := string(decoded)
	if err := checkDecoded(text, raw); err != nil {
		return "", err
	}
	return text, nil
}

// checkDecoded refuses text that its reader would silently take for something else: a password or a key would differ by an
// invisible character, and a comment would hide the lines after it.
func checkDecoded(text string, raw []byte) error {
	switch {
	case strings.ContainsRune(text, 0):
		return errors.New("it has a NUL byte, so it is binary, UTF-32, or UTF-16 without a byte order mark: save it as UTF-8")
	case strings.Contains(text, "\ufffd") && !bytes.Contains(raw, []byte("\ufffd")): // the decoder has replaced something
		return errors.New("it is truncated or malformed UTF-16: save it as UTF-8")
	case strings.HasPrefix(text, "\ufeff"):
		return errors.New("it begins with more than one byte order mark: save it as UTF-8 without a byte order mark")
	case !strings.Contains(text, "\n") && strings.Contains(strings.TrimRight(text, "\r"), "\r"):
		return errors.New("its lines end in CR alone: save it with Unix or Windows line endings")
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
