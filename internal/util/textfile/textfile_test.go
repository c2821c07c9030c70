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

// encodings returns a text in each form in which it may be saved.
func encodings(text string) [][]byte {
	var out [][]byte
	for _, text := range []string{text, "\ufeff" + text} {
		var little, big []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			little, big = binary.LittleEndian.AppendUint16(little, unit), binary.BigEndian.AppendUint16(big, unit)
		}
		out = append(out, []byte(text), little, big)
	}
	return out
}

func TestDecode(t *testing.T) {
	const text = "pässword 🔑\r\n"
	for _, raw := range encodings(text) {
		got, err := Decode(raw, 100)
		require.NoError(t, err)
		require.Equal(t, text, got)
	}
	for _, raw := range []string{"\xff\xfea\x00b", "\xff\xfe\x00\x00a\x00\x00\x00", "\xff\xfe\x00\xd8", "a\x00"} {
		_, err := Decode([]byte(raw), 100)
		require.ErrorContains(t, err, "UTF-16: save it as UTF-8")
	}
	got, err := Decode([]byte("p\xe4ss"), 4)
	require.NoError(t, err)
	require.Equal(t, "p\xe4ss", got, "a Latin-1 password keeps its bytes")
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
