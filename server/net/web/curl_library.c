#include "server/net/web/curl_library.h"

#include <dlfcn.h>
#include <stdbool.h>

#include "server/base/mem.h"
#include "server/system/log.h"

#define LIBRARY "libcurl.so.4"

static bool load_symbol(void *handle, const char *name, void *member)
{
    *(void **)member = dlsym(handle, name);
    return *(void **)member != NULL;
}

struct curl_library *curl_library_load(void)
{
    struct curl_library *library = mem_new(struct curl_library);
    void *handle = dlopen(LIBRARY, RTLD_NOW); /* Never closed: it has threads and global state. */
    bool found = handle != NULL;

#define CURL_FIND(name) found = found && load_symbol(handle, "curl_" #name, &library->name);
    CURL_FUNCTIONS(CURL_FIND)
#undef CURL_FIND
    if (found && library->global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK)
        return library;
    log_error("gateway.no_library error=\"%s\" help=\"install Debian's package libcurl4\"",
              found ? "initialization failed" : dlerror());
    free(library);
    return NULL;
}

void curl_library_set_proxy(const struct curl_library *curl, CURL *easy, const char *proxy)
{
    curl->easy_setopt(easy, CURLOPT_PROXY, proxy);
    curl->easy_setopt(easy, CURLOPT_NOPROXY, "");
    curl->easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
}
