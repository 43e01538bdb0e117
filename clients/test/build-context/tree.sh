# Fills the working folder with the files that the Go, Python and TypeScript clients must pack alike.
# Each case in cases.json may run a script there, and then packs some sources. It expects these paths, in this order,
# and the hash that docs/reference/snapshots.md, "The build cache", defines.
set -eu
umask 022
mkdir -p app/empty kinds order/a 'pages/[user-id]' pages/d src/vendor/lib

printf one >app/file
ln -s file app/link

seq 100000 >kinds/large
touch kinds/empty kinds/private kinds/setuid
chmod 600 kinds/private
chmod 4755 kinds/setuid
ln kinds/large kinds/hard
ln -s ../app kinds/folder-link
ln -s "/missing/ß$(printf %0120d 0)" kinds/dangling
mkfifo kinds/pipe

# UTF-16 puts the last two in the other order, and a sort of whole paths puts a-b before a/z.
for name in '"<&>' B a/z a-b a.b ß ～ 😀; do
	printf %s "$name" >"order/$name"
done

touch 'pages/[user-id]/index' 'pages/arr[0]' pages/1
touch src/.env src/main.go src/main_test.go src/vendor/lib/keep.go src/vendor/lib/secret.env
