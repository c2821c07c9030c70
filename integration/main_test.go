package integration

import (
	"log"
	"testing"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestMain(m *testing.M) {
	if err := suite.SelectCoreIntegration(); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
