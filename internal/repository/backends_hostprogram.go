//go:build hostprogram

package repository

import "github.com/requeen/requeen/internal/repository/store"

// storeOpenersByScheme is empty in requeen-host, which opens no repository.
var storeOpenersByScheme map[string]func(store.Options) store.Store
