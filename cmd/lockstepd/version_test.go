package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionFlag(t *testing.T) {
	var out strings.Builder
	require.Equal(t, exitOK, run(t.Context(), []string{"--version"}, &out, io.Discard))
	require.Equal(t, "lockstepd version "+version+"\n", out.String())
}
