package textfile

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testcert"
)

func inUTF16(order binary.AppendByteOrder, text string) (raw []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}

// encodings returns a text in each form in which it may be saved.
func encodings(text string) [][]byte {
	marked := "\ufeff" + text
	return [][]byte{[]byte(text), []byte(marked), inUTF16(binary.LittleEndian, marked), inUTF16(binary.BigEndian, marked)}
}

func TestDecode(t *testing.T) {
	const text = "pässword 🔑\r\n"
	for _, raw := range encodings(text) {
		got, err := Decode(raw, 100)
		require.NoError(t, err)
		require.Equal(t, text, got)
	}
}

func TestDecodeKeepsOtherBytes(t *testing.T) {
	for name, text := range map[string]string{
		"Latin-1": "p\xe4ss", "empty": "", "one byte": "p", "one line that ends in CR": "pw\r", "replacement character": "# \ufffd\n",
	} {
		got, err := Decode([]byte(text), len(text))
		require.NoError(t, err, name)
		require.Equal(t, text, got, name)
	}
}

func TestDecodeRefusesWhatWouldBeMisread(t *testing.T) {
	const unmarked = "binary, UTF-32, or UTF-16 without a byte order mark: save it as UTF-8"
	for name, tc := range map[string]struct{ raw, want string }{
		"UTF-16 LE without a mark": {string(inUTF16(binary.LittleEndian, "pw")), unmarked},
		"UTF-16 BE without a mark": {string(inUTF16(binary.BigEndian, "pw")), unmarked},
		"UTF-32 LE":                {"\xff\xfe\x00\x00p\x00\x00\x00", unmarked},
		"UTF-32 BE":                {"\x00\x00\xfe\xff\x00\x00\x00p", unmarked},
		"half a code unit":         {"\xff\xfep\x00w", "truncated or malformed UTF-16"},
		"half a surrogate pair":    {"\xff\xfep\x00\x00\xd8", "truncated or malformed UTF-16"},
		"two marks in UTF-8":       {"\ufeff\ufeffpw", "more than one byte order mark"},
		"two marks in UTF-16":      {"\xff\xfe\xff\xfep\x00", "more than one byte order mark"},
		"lines that end in CR":     {"DO 1;\r-- why\rDO 2;\r", "lines end in CR alone"},
	} {
		text, err := Decode([]byte(tc.raw), 100)
		require.ErrorContains(t, err, tc.want, name)
		require.Empty(t, text, name)
	}
}

func TestPEMInAnyEncoding(t *testing.T) {
	cert, key := testcert.Write(t, t.TempDir(), 1)
	text, err := os.ReadFile(cert)
	require.NoError(t, err)
	for _, raw := range encodings(strings.ReplaceAll(string(text), "\n", "\r\n")) {
		require.NoError(t, os.WriteFile(cert, raw, 0o600))
		_, err = KeyPair(cert, key)
		require.NoError(t, err)
		_, err = CertPool(cert)
		require.NoError(t, err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, raw := range encodings("pw\r\n") {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		text, _ := Decode(raw, len(raw))
		require.NotContains(t, text, "\x00")
		require.False(t, strings.HasPrefix(text, "\ufeff"))
	})
}
