package schema

import (
	"errors"
	"regexp"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/requeen/requeen/internal/base/lists"
)

// These functions have a namesake in cty that gives something else than Terraform's does.

// coalesceFunc passes over empty texts, as over null.
var coalesceFunc = function.New(&function.Spec{
	VarParam: &function.Parameter{Name: "values", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowDynamicType: true, AllowNull: true, AllowMarked: true},
	Type: func(args []cty.Value) (cty.Type, error) {
		t, _ := convert.UnifyUnsafe(lists.Map(args, cty.Value.Type))
		if t == cty.NilType {
			return t, errors.New("all arguments must have the same type")
		}
		return t, nil
	},
	Impl: func(args []cty.Value, t cty.Type) (cty.Value, error) {
		var passedOver []cty.ValueMarks // what was chosen tells that these are empty
		for i, v := range args {
			v, err := convert.Convert(v, t)
			if err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
			plain, marks := v.Unmark()
			switch {
			case !plain.IsKnown():
				return cty.UnknownVal(t).WithMarks(append(passedOver, marks)...), nil
			case plain.IsNull() || t == cty.String && plain.AsString() == "":
				passedOver = append(passedOver, marks)
				continue
			}
			return v.WithMarks(passedOver...), nil
		}
		return cty.NilVal, errors.New("every argument is null or an empty string")
	},
})

// replaceFunc takes what stands between two slashes for a pattern.
var replaceFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "str", Type: cty.String}, {Name: "substr", Type: cty.String}, {Name: "replace", Type: cty.String}},
	Type:   function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		text, part, with := args[0].AsString(), args[1].AsString(), args[2].AsString()
		if len(part) < 2 || part[0] != '/' || part[len(part)-1] != '/' {
			return cty.StringVal(strings.ReplaceAll(text, part, with)), nil
		}
		pattern, err := regexp.Compile(part[1 : len(part)-1])
		if err != nil {
			return cty.NilVal, function.NewArgError(1, err)
		}
		return cty.StringVal(pattern.ReplaceAllString(text, with)), nil
	},
})

// indexFunc finds the place of a value in a list.
var indexFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "list", Type: cty.DynamicPseudoType}, {Name: "value", Type: cty.DynamicPseudoType}},
	Type:   function.StaticReturnType(cty.Number),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		if t := args[0].Type(); !t.IsListType() && !t.IsTupleType() {
			return cty.NilVal, function.NewArgErrorf(0, "a list is required")
		}
		at := int64(0)
		for it := args[0].ElementIterator(); it.Next(); at++ {
			_, v := it.Element()
			same := v.Equals(args[1])
			if !same.IsKnown() {
				return cty.UnknownVal(cty.Number), nil
			}
			if same.True() {
				return cty.NumberIntVal(at), nil
			}
		}
		return cty.NilVal, function.NewArgErrorf(1, "the list does not contain the value")
	},
})

// lengthFunc counts the items of a collection or an object, and the characters of a text.
var lengthFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowDynamicType: true, AllowUnknown: true, AllowMarked: true}},
	Type:   function.StaticReturnType(cty.Number),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		switch t := args[0].Type(); {
		case t == cty.DynamicPseudoType:
			return cty.UnknownVal(cty.Number).WithSameMarks(args[0]), nil
		case t == cty.String:
			return stdlib.Strlen(args[0])
		case t.IsObjectType():
			return cty.NumberIntVal(int64(len(t.AttributeTypes()))).WithSameMarks(args[0]), nil
		}
		return stdlib.Length(args[0])
	},
})

// lookupFunc takes objects of any types, and a default may be left out or be null.
var lookupFunc = function.New(&function.Spec{
	Params:   []function.Parameter{{Name: "map", Type: cty.DynamicPseudoType, AllowMarked: true}, {Name: "key", Type: cty.String, AllowMarked: true}},
	VarParam: &function.Parameter{Name: "default", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowDynamicType: true, AllowNull: true, AllowMarked: true},
	Type: func(args []cty.Value) (cty.Type, error) {
		if len(args) > 3 {
			return cty.NilType, errors.New("it takes a map, a key and one default")
		}
		key, _ := args[1].Unmark()
		switch t := args[0].Type(); {
		case t.IsMapType():
			return t.ElementType(), nil
		case !t.IsObjectType():
			return cty.NilType, function.NewArgErrorf(0, "a map is required")
		case !key.IsKnown():
			return cty.DynamicPseudoType, nil
		case t.HasAttribute(key.AsString()):
			return t.AttributeType(key.AsString()), nil
		case len(args) == 3:
			return args[2].Type(), nil
		}
		return cty.NilType, function.NewArgErrorf(1, "the map has no such key, and no default is given")
	},
	Impl: func(args []cty.Value, t cty.Type) (cty.Value, error) {
		in, ofMap := args[0].Unmark()
		key, ofKey := args[1].Unmark()
		switch {
		case in.Type().IsObjectType() && in.Type().HasAttribute(key.AsString()):
			return in.GetAttr(key.AsString()).WithMarks(ofMap, ofKey), nil
		case in.Type().IsMapType() && in.HasIndex(key).True():
			return in.Index(key).WithMarks(ofMap, ofKey), nil
		case len(args) < 3:
			return cty.NilVal, function.NewArgErrorf(1, "the map has no such key, and no default is given")
		}
		v, err := convert.Convert(args[2], t)
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(2, "the default must have the type of the map's values")
		}
		return v.WithMarks(ofMap, ofKey), nil
	},
})

// alike gives two lists whose items can be compared, 1 with "1" too.
func alike(a, b cty.Value) (cty.Value, cty.Value, error) {
	item, _ := convert.UnifyUnsafe([]cty.Type{a.Type().ElementType(), b.Type().ElementType()})
	if item == cty.NilType {
		return a, b, errors.New("keys and search have items of types that can't be compared")
	}
	a, errA := convert.Convert(a, cty.List(item))
	b, errB := convert.Convert(b, cty.List(item))
	return a, b, errors.Join(errA, errB)
}
