#include "page.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *const faultline_page_script = (const char *)(const unsigned char[]){
#embed "../Pages/Page/run.js" suffix(, '\n', )
#embed "../Pages/Page/axis.js" suffix(, '\n', )
#embed "../Pages/Page/timeline.js" suffix(, '\n', )
#embed "../Pages/Page/spacetime.js" suffix(, '\n', )
#embed "../Pages/Page/look.js" suffix(, '\n', )
#embed "../Pages/Page/order.js" suffix(, '\n', )
#embed "../Pages/Page/topology.js" suffix(, '\n', )
#embed "../Pages/Page/page.js" suffix(, 0)
};

const char *const faultline_page_style = (const char *)(const unsigned char[]){
#embed "../Pages/Page/page.css" suffix(, 0)
};
