#include "server/api/elbv2/paging.h"

#include "server/api/elbv2/checks.h"
#include "server/api/kit/paging.h"

int paging_begin(struct paging *paging, struct render *render, const char *marker,
                 bool has_page_size, int32_t page_size)
{
    *paging = (struct paging){.render = render,
                              .page_size =
                                  has_page_size ? (size_t)page_size : (size_t)BALANCING_PAGE_MAX};
    return page_number(render, marker, &paging->last);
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
    return paging->more ? page_number_token(paging->render, paging->last) : NULL;
}
