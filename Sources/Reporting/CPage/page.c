#include "page.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *const faultline_page_script = (const char *)(const unsigned char[]){
#embed "../HTML/Page/run.js" suffix(, '\n', )
#embed "../HTML/Page/axis.js" suffix(, '\n', )
#embed "../HTML/Page/timeline.js" suffix(, '\n', )
#embed "../HTML/Page/spacetime.js" suffix(, '\n', )
#embed "../HTML/Page/look.js" suffix(, '\n', )
#embed "../HTML/Page/order.js" suffix(, '\n', )
#embed "../HTML/Page/topology.js" suffix(, '\n', )
#embed "../HTML/Page/page.js" suffix(, 0)
};

const char *const faultline_page_style = (const char *)(const unsigned char[]){
#embed "../HTML/Page/page.css" suffix(, 0)
};
