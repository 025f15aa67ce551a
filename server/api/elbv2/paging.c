#include "server/api/elbv2/paging.h"

#include "server/api/elbv2/checks.h"
#include "server/api/page.h"

int paging_begin(struct paging *paging, struct render *render, const char *listing,
                 const char *marker, bool has_page_size, int32_t page_size)
{
    *paging = (struct paging){.render = render,
                              .listing = listing,
                              .page_size =
                                  has_page_size ? (size_t)page_size : (size_t)BALANCING_PAGE_MAX};
    return page_seq(listing, marker, &paging->last) == PAGE_BAD_TOKEN
               ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                               "Marker is not valid for this listing.")
               : 0;
}

bool paging_accept(struct paging *paging, uint64_t last)
{
    if (paging->count == paging->page_size) {
        paging->more = true;
        return false;
    }
    paging->count++;
    paging->last = last;
    return true;
}

char *paging_marker(const struct paging *paging)
{
    return paging->more ? page_token_seq(paging->listing, paging->last) : NULL;
}
