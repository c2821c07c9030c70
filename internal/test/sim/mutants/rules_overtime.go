package main

const (
	overtimePackage = "internal/base/lockconn"
	overtimeFile    = overtimePackage + "/overtime.go"
)

// overtimeMutants break the rules for lossy links in the comment of package lockconn.
var overtimeMutants = []mutant{
	{"only a lossy link gets more than the timeout", test{overtimePackage, "TestDeadline"}, []edit{
		{overtimeFile, "if !l.Lossy(now, t) {", "if false {"},
	}},
	{"the wait on a lossy link ends with the lease of the last answer", test{overtimePackage, "TestDeadline"}, []edit{
		{overtimeFile, "shown+t.Lease)", "began+t.Lease)"},
	}},
	{"a publisher falls silent while its majority is in doubt", test{sim, "TestPublisherFallsSilentWhileItsMajorityIsInDoubt"}, []edit{
		{overtimeFile, "lossy && unconfirmed > total/2", "lossy && unconfirmed > total"},
	}},
	{"a publisher stays silent after its late probes have failed", test{sim, "TestPublisherFallsSilentWhileItsMajorityIsInDoubt"}, []edit{
		{overtimeFile, "lossy || v.Lossy", "lossy || v.Lossy && v.Held"},
	}},
	{"a doubt outlasts the memory of a lossy link", test{overtimePackage, "TestDoubtOutlastsTheLoss"}, []edit{
		{overtimeFile, "(lossyLeases+1)*t.Lease", "lossyLeases*t.Lease"},
	}},
	{"a lock that is not held may be another monitor's", test{overtimePackage, "TestPublisherInDoubt"}, []edit{
		{overtimeFile, "(overdue || !v.Held)", "overdue"},
	}},
}
