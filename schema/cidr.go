package schema

import (
	"math/big"
	"net"
	"net/netip"

	"github.com/apparentlymart/go-cidr/cidr"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"
)

var cidrHostFunc = function.New(&function.Spec{
	Description: "cidrhost(prefix, hostnum): an address in a network; a negative number counts from its end.",
	Params:      []function.Parameter{{Name: "prefix", Type: cty.String}, {Name: "hostnum", Type: cty.Number}},
	Type:        function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		p, err := prefixArg(args[0])
		if err != nil {
			return cty.NilVal, err
		}
		num, err := wholeArg(args[1], 1)
		if err != nil {
			return cty.NilVal, err
		}
		host, err := cidr.HostBig(ipNet(p), num)
		if err != nil {
			size := new(big.Int).Lsh(big.NewInt(1), uint(p.Addr().BitLen()-p.Bits()))
			return cty.NilVal, function.NewArgErrorf(1, "%s has no such host: it has %s addresses", p, size)
		}
		return cty.StringVal(addrIn(p, host).String()), nil
	},
})

var cidrNetmaskFunc = function.New(&function.Spec{
	Description: "cidrnetmask(prefix): the netmask of an IPv4 network.",
	Params:      []function.Parameter{{Name: "prefix", Type: cty.String}},
	Type:        function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		p, err := prefixArg(args[0])
		if err != nil {
			return cty.NilVal, err
		}
		if !p.Addr().Is4() {
			return cty.NilVal, function.NewArgErrorf(0, "IPv6 networks have no netmask")
		}
		return cty.StringVal(net.IP(ipNet(p).Mask).String()), nil
	},
})

var cidrSubnetFunc = function.New(&function.Spec{
	Description: "cidrsubnet(prefix, newbits, netnum): a network within a network.",
	Params:      []function.Parameter{{Name: "prefix", Type: cty.String}, {Name: "newbits", Type: cty.Number}, {Name: "netnum", Type: cty.Number}},
	Type:        function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		p, err := prefixArg(args[0])
		if err != nil {
			return cty.NilVal, err
		}
		newbits, err := newBitsArg(args[1], 1, p, 0)
		if err != nil {
			return cty.NilVal, err
		}
		num, err := wholeArg(args[2], 2)
		if err != nil {
			return cty.NilVal, err
		}
		if num.Sign() < 0 || num.BitLen() > newbits {
			return cty.NilVal, function.NewArgErrorf(2, "%d bits can't hold %s", newbits, num)
		}
		subnet, err := cidr.SubnetBig(ipNet(p), newbits, num)
		if err != nil {
			return cty.NilVal, err
		}
		return cty.StringVal(netip.PrefixFrom(addrIn(p, subnet.IP), p.Bits()+newbits).String()), nil
	},
})

func prefixArg(v cty.Value) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(v.AsString())
	if err != nil {
		return p, function.NewArgErrorf(0, "%q is not a network such as 10.0.0.0/24", v.AsString())
	}
	return p.Masked(), nil
}

// wholeArg is a whole number of no more than 256 bits: written out, a number
// like 1e999999999 would fill the memory.
func wholeArg(v cty.Value, index int) (*big.Int, error) {
	f := v.AsBigFloat()
	if f.IsInf() || f.MantExp(nil) > 256 {
		return nil, function.NewArgErrorf(index, "the number is too large")
	}
	n, acc := f.Int(nil)
	if acc != big.Exact {
		return nil, function.NewArgErrorf(index, "a whole number is required")
	}
	return n, nil
}

// newBitsArg returns the number of bits, at least fewest, by which the argument at index extends a prefix.
func newBitsArg(v cty.Value, index int, p netip.Prefix, fewest int) (newbits int, err error) {
	if err := gocty.FromCtyValue(v, &newbits); err != nil {
		return 0, function.NewArgError(index, err)
	}
	if most := p.Addr().BitLen() - p.Bits(); newbits < fewest || newbits > most {
		return 0, function.NewArgErrorf(index, "%s can be extended by %d to %d bits", p, fewest, most)
	}
	return newbits, nil
}

// ipNet converts a prefix for package cidr. That package miscalculates IPv4-mapped networks such as
// ::ffff:10.0.0.0/120, so it gets them as IPv4, and addrIn maps its results back.
func ipNet(p netip.Prefix) *net.IPNet {
	addr, hostBits := p.Addr().Unmap(), p.Addr().BitLen()-p.Bits()
	return &net.IPNet{IP: addr.AsSlice(), Mask: net.CIDRMask(addr.BitLen()-hostBits, addr.BitLen())}
}

// addrIn converts an address to the family of the prefix from which it was calculated.
func addrIn(p netip.Prefix, ip net.IP) netip.Addr {
	if p.Addr().Is6() {
		ip = ip.To16()
	}
	addr, _ := netip.AddrFromSlice(ip)
	return addr
}

var cidrSubnetsFunc = function.New(&function.Spec{
	Params:   []function.Parameter{{Name: "prefix", Type: cty.String}},
	VarParam: &function.Parameter{Name: "newbits", Type: cty.Number},
	Type:     function.StaticReturnType(cty.List(cty.String)),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		p, err := prefixArg(args[0])
		if err != nil {
			return cty.NilVal, err
		}
		network := ipNet(p)
		bits, total := network.Mask.Size()
		var subnet *net.IPNet
		var out []cty.Value
		for i, arg := range args[1:] {
			newbits, err := newBitsArg(arg, i+1, p, 1)
			if err != nil {
				return cty.NilVal, err
			}
			hasWrapped := false
			if i == 0 {
				subnet = &net.IPNet{IP: network.IP, Mask: net.CIDRMask(bits+newbits, total)}
			} else {
				subnet, hasWrapped = cidr.NextSubnet(subnet, bits+newbits)
			}
			if hasWrapped || !network.Contains(subnet.IP) {
				return cty.NilVal, function.NewArgErrorf(i+1, "%s has no addresses left for this network", p)
			}
			out = append(out, cty.StringVal(netip.PrefixFrom(addrIn(p, subnet.IP), p.Bits()+newbits).String()))
		}
		if len(out) == 0 {
			return cty.ListValEmpty(cty.String), nil
		}
		return cty.ListVal(out), nil
	},
})
