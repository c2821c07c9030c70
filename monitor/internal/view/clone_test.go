package view

import (
	"testing"

	"github.com/lockstep-ha/lockstep/internal/test/copytest"
)

func TestCloneSharesNothing(t *testing.T) {
	t.Parallel()
	copytest.RequireCopies(t, View.clone)
}
