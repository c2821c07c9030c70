package report

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/elide"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

const (
	// Each packed byte costs the writer two locks, in a probe. maxUrgentSize applies while clients wait.
	maxSize       = 2048
	maxUrgentSize = 1024
	// maxDocument bounds the JSON, maxEntries each list, and maxText each string.
	maxDocument = 64 << 10
	maxEntries  = 32
	maxText     = 1000

	wordSize = 8
	// otherCode replaces a code that is unfit for a metric.
	otherCode = "other"
)

var errDamaged = errors.New("its checksum is wrong")

// Packed is a Header and deflated JSON, padded to whole words. The empty report is "".
type Packed string

// Header identifies a packed report: 16 bits count its words, and 48 are a checksum.
type Header uint64

func (h Header) words() int { return int(uint16(h >> 48)) }

// Header is zero for the empty report.
func (p Packed) Header() Header {
	if len(p) < wordSize {
		return 0
	}
	return Header(binary.BigEndian.Uint64([]byte(p[:wordSize])))
}

func withHeader(body []byte) Packed {
	sum, words := sha256.Sum256(body), 1+len(body)/wordSize
	return Packed(slices.Concat([]byte{byte(words >> 8 & 0xff), byte(words & 0xff)}, sum[:6], body))
}

// A compressor takes about a megabyte.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // the level is valid
	return w
}}

func deflate(document []byte) Packed {
	var body bytes.Buffer
	w, _ := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(&body)
	_, _ = w.Write(document) // a buffer accepts every write
	_ = w.Close()
	body.Write(make([]byte, -body.Len()&(wordSize-1)))
	return withHeader(body.Bytes())
}

// Pack removes secrets and applications' values, and then the least severe entries until the report fits.
func Pack(r Report) Packed {
	if r.Empty() {
		return ""
	}
	limit := maxSize
	if r.urgent() {
		limit = maxUrgentSize
	}
	r = r.limited(maxEntries).rewritten(discreet)
	for entries, length := min(max(len(r.Faults), len(r.Blockers), 1), maxEntries), maxText; ; r.Shortened = true {
		document, _ := json.Marshal(r) // after a failure the readers report an unreadable document
		if p := deflate(document); len(p) <= limit && len(document) <= maxDocument {
			return p
		}
		if entries > 1 {
			entries = entries * 3 / 4
		} else {
			length /= 2
		}
		r = r.limited(entries).rewritten(func(kind field, text string) string { return cut(kind, text, length) })
	}
}

// limited bounds the length of each list.
func (r Report) limited(n int) Report {
	r.Shortened = r.Shortened || max(len(r.Faults), len(r.Blockers), len(r.Joining), len(r.Rebuilds)) > n
	r.Faults, r.Blockers, r.Joining, r.Rebuilds = first(r.Faults, n), first(r.Blockers, n), first(r.Joining, n), first(r.Rebuilds, n)
	return r
}

func first[T any](list []T, n int) []T { return list[:min(len(list), n)] }

func cut(kind field, text string, length int) string {
	switch {
	case len(text) <= length:
		return text
	case kind == advice: // half a command could do harm
		return "run lockstepctl explain on the primary monitor"
	}
	return strings.ToValidUTF8(text[:max(length-3, 0)], "") + "..."
}

// discreet removes what must not appear on the servers.
func discreet(kind field, text string) string {
	if kind == prose || kind == advice {
		text = redact.Text(elide.QuotedValues(text))
	}
	return cut(kind, text, maxText)
}

var validCode = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,47}$`)

// Unpack trusts nothing in p. The result is bounded, and its strings are safe to print on one line.
func Unpack(p Packed) (Report, error) {
	if len(p) <= wordSize || len(p) > maxSize || withHeader([]byte(p[wordSize:])) != p {
		return Report{}, errDamaged
	}
	var r Report
	document := io.LimitReader(flate.NewReader(strings.NewReader(string(p[wordSize:]))), maxDocument)
	if json.NewDecoder(document).Decode(&r) != nil { // the error could quote the document
		return Report{}, fmt.Errorf("it is not a valid document of at most %d bytes", maxDocument)
	}
	r.Leader.RoundTrip = min(max(r.Leader.RoundTrip, 0), time.Minute)
	uncoded := func(p Problem) bool { return p.Code == "" }
	r.Faults, r.Blockers = slices.DeleteFunc(r.Faults, uncoded), slices.DeleteFunc(r.Blockers, uncoded)
	return r.limited(maxEntries).rewritten(func(kind field, text string) string {
		if kind == code && !validCode.MatchString(text) {
			return otherCode
		}
		return cut(kind, redact.Controls(text), maxText)
	}), nil
}
