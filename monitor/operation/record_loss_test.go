package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRecordSaysWhatAFailoverLost(t *testing.T) {
	at := new(time.Now())
	stored := []StepRecord{{Name: "check for data loss", Outcome: Warned, Detail: "possible: why"}}
	for want, r := range map[string]Record{
		"possible: why":                    {TurnedAt: at, EndedAt: at, Steps: stored},
		"unknown until":                    {TurnedAt: at},
		"unknown: the record shows no":     {EndedAt: at, Outcome: Abandoned},
		"unknown: the record has no check": {TurnedAt: at, EndedAt: at, Outcome: Done},
	} {
		_, text := r.DataLoss()
		require.Contains(t, text, want)
	}
}
