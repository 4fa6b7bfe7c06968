#include "clients.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

#define TEXT (const char *)(const unsigned char[])

const char *const faultline_client_library = TEXT{
#embed "../Machine/Clients/faultline_client.py" suffix(, 0)
};

const char *const faultline_client_mongodb = TEXT{
#embed "../Machine/Clients/mongodb_client.py" suffix(, 0)
};

const char *const faultline_client_nats = TEXT{
#embed "../Machine/Clients/nats_client.py" suffix(, 0)
};

const char *const faultline_client_redis = TEXT{
#embed "../Machine/Clients/redis_client.py" suffix(, 0)
};

const char *const faultline_client_sql = TEXT{
#embed "../Machine/Clients/sql_client.py" suffix(, 0)
};

const char *const faultline_client_zookeeper = TEXT{
#embed "../Machine/Clients/zookeeper_client.py" suffix(, 0)
};

const char *const faultline_faults_command = TEXT{
#embed "../Machine/Clients/faults.sh" suffix(, 0)
};

const char *const faultline_faults_module = TEXT{
#embed "../Machine/Clients/faultline_faults.py" suffix(, 0)
};
