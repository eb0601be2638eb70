package cmdline

// An Advisor checks a restore before a message recommends it. It returns "" if the user can type the command, and
// otherwise the sentences that take its place, without the last period. A nil Advisor accepts every restore.
//
// A restore that must follow other work can't be checked yet, so its message uses Restore.String instead.
type Advisor func(Restore) (refusal string)

// Refusal returns why a restore can't be recommended, or "".
func (a Advisor) Refusal(r Restore) string {
	if a == nil {
		return ""
	}
	return a(r)
}

// Offer returns the command of a restore, or the reason why it can't be recommended.
func (a Advisor) Offer(r Restore) string {
	if refusal := a.Refusal(r); refusal != "" {
		return refusal
	}
	return r.String()
}

// OfferIfAccepted returns purpose followed by the command of a restore, or "" if the restore is refused. It is for an
// alternative that a message can do without.
func (a Advisor) OfferIfAccepted(purpose string, r Restore) string {
	if a.Refusal(r) != "" {
		return ""
	}
	return purpose + r.String()
}
