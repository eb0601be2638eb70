package state

import "testing"

func TestAContainerThatIsSetAsideIsNoApplicationOfItsOwn(t *testing.T) {
	const name = "crm" + ReplacedContainerNameInfix + "20270102T033848Z-643032"
	stopped, putToUse := LocalContainer{Name: name, Temporary: true}, LocalContainer{Name: name, Running: true}
	if stopped.Application() != "crm" || putToUse.Application() != name {
		t.Errorf("the stopped one belongs to %s, and the running one to %s", stopped.Application(), putToUse.Application())
	}
}
