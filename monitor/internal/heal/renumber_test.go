package heal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRotationsThatCannotEndInTimeAreGivenUp(t *testing.T) {
	t.Parallel()
	const limit = 15 * time.Second
	require.True(t, pace{0, 3 * time.Second}.reaches(25, limit), "a slow login")
	require.True(t, pace{40, time.Second}.reaches(2000, limit), "it may get faster")
	require.True(t, pace{500, 2 * time.Second}.reaches(2000, limit))
	require.False(t, pace{500, 2 * time.Second}.reaches(30_000, limit))
	require.False(t, pace{3000, 13 * time.Second}.reaches(200, limit), "the last batch must end before the limit")
}

func TestBatchOfRotationsTakesAboutASecond(t *testing.T) {
	t.Parallel()
	require.EqualValues(t, guardedRotations, pace{}.batch())
	require.EqualValues(t, 45, pace{90, 2 * time.Second}.batch())
	require.EqualValues(t, batchRotations, pace{3000, time.Second}.batch())
}
