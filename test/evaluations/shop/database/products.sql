-- The page names the database's address, so that the client can try it.
select pg_sleep(3);
create table products as select 'teapot ' || host(inet_server_addr()) as name;
