package watch

import (
	"testing"

	"github.com/lockstep-ha/lockstep/internal/test/copytest"
)

func TestConfigCloneSharesNothing(t *testing.T) {
	t.Parallel()
	copytest.RequireCopies(t, Config.clone)
}
