#ifndef FAULTLINE_CLIENTS_H
#define FAULTLINE_CLIENTS_H

// The contents of the files in `Host/Clients/Scripts`, as null-terminated UTF-8 strings.
extern const char *const faultline_client_library;
extern const char *const faultline_client_mongodb;
extern const char *const faultline_client_nats;
extern const char *const faultline_client_sql;
extern const char *const faultline_client_zookeeper;
extern const char *const faultline_faults_command;
extern const char *const faultline_faults_module;

#endif
