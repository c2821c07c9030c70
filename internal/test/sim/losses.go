package sim

// lossOutsideGuarantee and lossByForce are the only permitted causes of a lost write that are no exemptions.
const lossOutsideGuarantee = "no guarantee (asynchronous, or several primary monitors allowed)"

// judging charges the exemptions to a write until the returned function is called.
func (k *checker) judging(w *write) (done func()) {
	before := k.judged
	k.judged = w
	return func() { k.judged = before }
}

// checkLosses counts the confirmed writes that the last primary lacks, by the exemption that excused each. A loss without
// an exemption breaks P1: it has passed between the checks of P1 and P4, which run only at commits and publications.
func (k *checker) checkLosses() {
	if k.published == nil || !k.published.publishes() {
		return // an operator has yet to choose the data
	}
	for _, w := range k.writes {
		if !w.acked || k.published.stores(w) {
			continue
		}
		switch {
		case w.excuse != "":
			k.c.stats.Lost[w.excuse]++
		case !k.c.opt.SemiSync || !k.exclusive() && !k.splits():
			k.c.stats.Lost[lossOutsideGuarantee]++
		default:
			k.c.w.fail("P1", "the last primary %s lacks %s, which %s confirmed, and no exemption applies",
				k.published.name, w.gtid, w.on.name)
		}
	}
}
