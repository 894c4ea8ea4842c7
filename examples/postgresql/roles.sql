-- The roles and databases. Run it once, on the primary: the standby gets them by replication.
\set ON_ERROR_STOP on
\getenv app_password APP_PASSWORD
\getenv replication_password REPLICATION_PASSWORD

-- The application. Its limit keeps it from using up max_connections, which would fail the nodes' checks.
CREATE ROLE app LOGIN PASSWORD :'app_password' CONNECTION LIMIT 80;
CREATE DATABASE app OWNER app;

CREATE ROLE replicator LOGIN REPLICATION PASSWORD :'replication_password';

-- The nodes' check needs no password. So it gets an empty database, and no right but to connect to that.
CREATE ROLE fairlead_check LOGIN CONNECTION LIMIT 10;
CREATE DATABASE fairlead_check;
REVOKE ALL ON DATABASE fairlead_check FROM PUBLIC;
GRANT CONNECT ON DATABASE fairlead_check TO fairlead_check;
