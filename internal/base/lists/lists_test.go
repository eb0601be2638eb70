package lists

import (
	"slices"
	"strconv"
	"testing"
)

func isEven(n int) bool { return n%2 == 0 }

// Plans and reports are written as JSON, where nil and an empty list differ.
func TestResultsWithoutItemsAreNil(t *testing.T) {
	if Map([]int{}, strconv.Itoa) != nil || Filter([]int{1}, isEven) != nil || SortedUnique([]int{}) != nil {
		t.Error("a result without items is not nil")
	}
}

func TestInputStays(t *testing.T) {
	list := []int{3, 2, 3, 4}
	if got := SortedUnique(list); !slices.Equal(got, []int{2, 3, 4}) {
		t.Errorf("Set = %v", got)
	}
	if got := Filter(list, isEven); !slices.Equal(got, []int{2, 4}) {
		t.Errorf("Filter = %v", got)
	}
	if !slices.Equal(list, []int{3, 2, 3, 4}) {
		t.Errorf("the input is now %v", list)
	}
}

func TestPointerIsIntoTheList(t *testing.T) {
	list := []int{1, 2, 4}
	if FindPointer(list, func(n *int) bool { return isEven(*n) }) != &list[1] {
		t.Error("not the address of the first match")
	}
}

func TestUniqueKeepsTheFirstOfEach(t *testing.T) {
	if got := Unique([]int{3, 1, 3, 2, 1}); !slices.Equal(got, []int{3, 1, 2}) || Unique([]int{}) != nil {
		t.Errorf("got %v, or an empty result is not nil", got)
	}
}
