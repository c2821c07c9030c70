package docs

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Code behind a build tag stops compiling unnoticed unless 'make lint' builds it.
func TestEveryBuildTagIsLinted(t *testing.T) {
	named := map[string]bool{}
	eachFile(t, []string{".md"}, func(_, text string) {
		for _, m := range regexp.MustCompile(`\B-tags[ =]['"]?([\w,]+)`).FindAllStringSubmatch(text, -1) {
			for tag := range strings.SplitSeq(m[1], ",") {
				named[tag] = true
			}
		}
	})
	linted := map[string]bool{}
	for tag := range strings.FieldsSeq(regexp.MustCompile(`(?m)^BUILD_TAGS = (.*)$`).FindStringSubmatch(read(t, "../Makefile"))[1]) {
		linted[tag] = true
	}
	require.Equal(t, named, linted, "BUILD_TAGS in the Makefile must have the tags that the manual names")
}
