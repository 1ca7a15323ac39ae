package main

import v3 "go.etcd.io/etcd/client/v3"

const (
	appUser  = "app"
	authKeys = 1000
)

func passwordOf(user string) string { return valueOf(user, 16) }

func connectAs(user string) client {
	return connectWith(*endpoint, v3.Config{Username: user, Password: passwordOf(user)})
}

func (c client) permit(role, key, end string) {
	must(c.RoleGrantPermission(ctx, role, key, end, v3.PermissionType(v3.PermReadWrite)))
}

func (c client) logIn(user string) {
	expect("token issued", must(c.Authenticate(ctx, user, passwordOf(user))).Token != "", true)
}

// enableAuth returns clients of root and of appUser, who may read and write listPrefix.
func enableAuth() (root, app client) {
	c := connect(*endpoint)
	for _, name := range []string{"root", appUser} {
		must(c.UserAdd(ctx, name, passwordOf(name)))
		must(c.RoleAdd(ctx, name))
		must(c.UserGrantRole(ctx, name, name))
	}
	c.permit(appUser, listPrefix, v3.GetPrefixRangeEnd(listPrefix))
	c.fill(listPrefix, authKeys, smallBytes)
	must(c.AuthEnable(ctx))
	return connectAs("root"), connectAs(appUser)
}

func jwtRows() {
	_, app := enableAuth()
	row("JWT, 200 logins at bcrypt cost 4", func() {
		concurrently(fewCallers, scaled(200), func(int) { app.logIn(appUser) })
	})
	row("JWT, 10k gets", func() { app.getAtRandom(scaled(10_000), authKeys) })
}

func authRows() {
	root, app := enableAuth()
	row("20 repeated logins", repeated(scaled(20), func() { app.logIn(appUser) }))
	step("add 20 users with passwords", func() {
		for index := range scaled(20) {
			user := keyAt("person", index)
			must(root.UserAdd(ctx, user, passwordOf(user)))
		}
	})
	row("20 concurrent first logins", func() {
		concurrently(20, scaled(20), func(index int) { root.logIn(keyAt("person", index)) })
	})

	step("grant 2,000 permissions", func() {
		concurrently(10, scaled(2000), func(index int) {
			key := keyAt("permitted/", index)
			root.permit(appUser, key, key+"z")
		})
	})
	row("2,000 puts with 2,000 permissions", func() { app.putEach("permitted/", scaled(2000), tinyBytes) })
	row("200 puts, each after a role change", func() {
		for index := range scaled(200) {
			must(root.RoleAdd(ctx, keyAt("role", index)))
			app.put(keyAt("permitted/", 0), tinyBytes)
		}
	})
	must(root.RoleDelete(ctx, appUser))

	users := len(must(root.UserList(ctx)).Users) + scaled(1000)
	step("add 1,000 users with roles", func() {
		concurrently(10, scaled(1000), func(index int) {
			user := keyAt("service", index)
			must(root.UserAddWithOptions(ctx, user, "", &v3.UserAddOptions{NoPassword: true}))
			must(root.UserGrantRole(ctx, user, "root"))
		})
	})
	row("100 lists of 1,000 users", repeated(100, func() {
		expect("users", len(must(root.UserList(ctx)).Users), users)
	}))
}
