#include "server/consensus/core/inbox.h"

#include "server/base/must.h"

void inbox_init(struct inbox *inbox)
{
    must_succeed(pthread_mutex_init(&inbox->lock, NULL));
    list_init(&inbox->calls);
    list_init(&inbox->rpcs);
    inbox->closed = false;
}

void inbox_fini(struct inbox *inbox)
{
    pthread_mutex_destroy(&inbox->lock);
}

bool inbox_add(struct inbox *inbox, struct list *to, struct list *link)
{
    bool open;

    pthread_mutex_lock(&inbox->lock);
    open = !inbox->closed;
    if (open)
        list_append(to, link);
    pthread_mutex_unlock(&inbox->lock);
    return open;
}

void inbox_take(struct inbox *inbox, struct list *calls, struct list *rpcs)
{
    pthread_mutex_lock(&inbox->lock);
    list_splice(calls, &inbox->calls);
    if (rpcs)
        list_splice(rpcs, &inbox->rpcs);
    pthread_mutex_unlock(&inbox->lock);
}

void inbox_close(struct inbox *inbox)
{
    pthread_mutex_lock(&inbox->lock);
    inbox->closed = true;
    pthread_mutex_unlock(&inbox->lock);
}
