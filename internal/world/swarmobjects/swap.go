package swarmobjects

import "fmt"

// Swap is what the containers of a service may use of swap, in the fields of the API's Resources.
// Engines know it since 29, and the API's types here do not. A nil leaves it to the host.
type Swap struct {
	SwapBytes        *int64 `json:",omitempty"`
	MemorySwappiness *int64 `json:",omitempty"` // 0 to 100
}

// swap tells what a service may use of swap, or that the living swarm can't hold it.
func (s *spec) swap(o *Objects) {
	swap := o.Swap[s.ID]
	for _, setting := range []struct {
		value      *int64
		path, lost string
	}{{swap.SwapBytes, "limit.swap", "swap limit"}, {swap.MemorySwappiness, "swappiness", "swappiness"}} {
		switch {
		case setting.value == nil:
		case o.NoSwap:
			s.Lost = append(s.Lost, setting.lost)
		default:
			s.set(setting.path, fmt.Sprint(*setting.value))
		}
	}
}
