// Package bench times lockstepd and lockstepctl on real servers, each time beside the tool that a user would take instead.
// docs/reference/performance.md has the figures.
//
//	go test -run '^$' -bench WritePort -benchtime 1x -v ./integration/bench
package bench
