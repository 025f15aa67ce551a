/*
 * Limits on service discovery.
 */
#pragma once

#define LIMIT_NAMESPACES 50u /* This and the next six: as in AWS Cloud Map. */
#define LIMIT_DISCOVERY_NAME_CHARS                                                                 \
    253u /* A namespace's name, or a service's name within it; as in DNS. */
#define LIMIT_DISCOVERY_ID_CHARS          64u
#define LIMIT_DISCOVERY_DESCRIPTION_CHARS 1024u
#define LIMIT_INSTANCES                   100u /* Manually registered, per service. */
#define LIMIT_INSTANCE_ATTRIBUTES         30u
#define LIMIT_INSTANCE_ATTRIBUTE_CHARS    1024u
