package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestHistorySaysWhatAFailoverLost(t *testing.T) {
	at := new(time.Now())
	stored := []operation.StepRecord{{Name: "check for data loss", Outcome: operation.Warned, Detail: "possible: why"}}
	for want, r := range map[string]operation.Record{
		"possible: why":                    {TurnedAt: at, EndedAt: at, Steps: stored},
		"unknown until":                    {TurnedAt: at},
		"unknown: the record shows no":     {EndedAt: at, Outcome: operation.Abandoned},
		"unknown: the record has no check": {TurnedAt: at, EndedAt: at, Outcome: operation.Done},
	} {
		require.Contains(t, dataLoss(r), want)
	}
}
