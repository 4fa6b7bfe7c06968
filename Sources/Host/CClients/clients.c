#include "clients.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

#define TEXT (const char *)(const unsigned char[])

const char *const faultline_client_library = TEXT{
#embed "../Clients/Scripts/faultline_client.py" suffix(, 0)
};

const char *const faultline_client_mongodb = TEXT{
#embed "../Clients/Scripts/mongodb_client.py" suffix(, 0)
};

const char *const faultline_client_nats = TEXT{
#embed "../Clients/Scripts/nats_client.py" suffix(, 0)
};

const char *const faultline_client_sql = TEXT{
#embed "../Clients/Scripts/sql_client.py" suffix(, 0)
};

const char *const faultline_client_zookeeper = TEXT{
#embed "../Clients/Scripts/zookeeper_client.py" suffix(, 0)
};

const char *const faultline_faults_command = TEXT{
#embed "../Clients/Scripts/faults.sh" suffix(, 0)
};

const char *const faultline_faults_module = TEXT{
#embed "../Clients/Scripts/faultline_faults.py" suffix(, 0)
};
