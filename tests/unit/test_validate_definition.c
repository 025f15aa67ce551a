/* Test task definition validation and its ECS-compatible error messages (validate_world.h). */
#include "tests/unit/validate_world.h"

#define EFS(members) ",'volumes':[{'name':'v','efsVolumeConfiguration':{" members "}}]"
#define DRIVER_OPTS(options)                                                                       \
    ",'volumes':[{'name':'v','dockerVolumeConfiguration':{'driverOpts':{" options "}}}]"

/* Members added to an otherwise valid one-container definition: `container` to the container,
 * `rest` to the definition. */
static const struct {
    const char *container;
    const char *rest;
    Command__ErrorCode code;
    const char *problem;
} definitions[] = {
    {"'memory':32", "", FINE, NULL},
    {"'memoryReservation':32", "", FINE, NULL},
    {"'cpu':0", ",'memory':'1 GB','cpu':'.5 vCPU'", FINE, NULL},
    {"'memory':32,'portMappings':[{'containerPort':80,'hostPort':0},{'containerPort':53,"
     "'hostPort':53,'protocol':'udp'},{'containerPort':53,'hostPort':53}]",
     ",'networkMode':'bridge','requiresCompatibilities':['EC2'],'volumes':[],'pidMode':'host'",
     FINE, NULL},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file'},'dockerLabels':{'a':'b'},"
     "'privileged':false,'links':[],'stopTimeout':2,'entryPoint':['sh'],'workingDirectory':'/'",
     ",'executionRoleArn':'arn:aws:iam::1:role/x','runtimePlatform':"
     "{'operatingSystemFamily':'LINUX'}",
     FINE, NULL},
    {"'cpu':10", "", CLIENT,
     "Invalid setting for container 'app'. At least one of 'memory' or 'memoryReservation' must "
     "be specified."},
    {"'memory':3", "", CLIENT, "Invalid setting for container 'app'. 'memory' and"},
    {"'memory':32,'memoryReservation':64", "", CLIENT,
     "Invalid setting for container 'app'. 'memory' should not be less than"},
    {"'memory':32,'cpu':-1", "", CLIENT, "Invalid 'cpu' setting for container 'app'."},
    {"'memory':32", ",'cpu':'abc'", CLIENT, "Invalid 'cpu' setting for task."},
    {"'memory':32", ",'cpu':'0'", CLIENT, "Invalid 'cpu' setting for task."},
    {"'memory':32", ",'memory':'1 TB'", CLIENT, "Invalid 'memory' setting for task."},
    {"'memory':32,'image':''", "", CLIENT, "Container.image should not be null or empty."},
    {"'memory':32,'name':''", "", CLIENT, "Container.name should not be null or empty."},
    {"'memory':32,'name':'a b'", "", CLIENT, "Container.name contains invalid characters."},
    {"'memory':32,'essential':false", "", CLIENT,
     "A task definition must have at least one essential container."},
    {"'memory':32},{'name':'app','image':'x','memory':32", "", CLIENT,
     "Container names should be unique. Duplicate name 'app'."},
    {"'memory':32,'portMappings':[{'containerPort':65536}]", "", CLIENT,
     "Invalid 'containerPort' setting."},
    {"'memory':32,'portMappings':[{}]", "", CLIENT, "Invalid 'containerPort' setting."},
    {"'memory':32,'portMappings':[{'containerPort':80,'hostPort':-1}]", "", CLIENT,
     "Invalid 'hostPort' setting."},
    {"'memory':32,'portMappings':[{'containerPort':80,'hostPort':81}]", ",'networkMode':'host'",
     CLIENT, "When networkMode=host"},
    {"'memory':32,'portMappings':[{'containerPort':80,'hostPort':81},"
     "{'containerPort':82,'hostPort':81}]",
     "", CLIENT, "TCP host port '81' is mapped multiple times in task."},
    {"'memory':32,'portMappings':[{'containerPort':80}]},{'name':'b','image':'x','memory':32,"
     "'portMappings':[{'containerPort':80}]",
     "", FINE, NULL},
    {"'memory':32,'portMappings':[{'containerPort':80}]},{'name':'b','image':'x','memory':32,"
     "'portMappings':[{'containerPort':80}]",
     ",'networkMode':'awsvpc'", CLIENT, "TCP host port '80' is mapped multiple times in task."},
    {"'memory':32,'portMappings':[{'containerPort':53},{'containerPort':53,'protocol':'udp'}]",
     ",'networkMode':'host'", FINE, NULL},
    {"'memory':32,'environment':[{'value':'x'}]", "", CLIENT,
     "Invalid environment variable name for container 'app'."},
    {"'memory':32,'environment':[{'name':'A=B'}]", "", CLIENT, "Invalid environment variable"},
    {"'memory':32,'stopTimeout':-1", "", PARAMETER, "Invalid stopTimeout: -1."},
    {"'memory':32,'logConfiguration':{'logDriver':'splunk'}", "", CLIENT,
     "containerDefinitions.logConfiguration.logDriver splunk is not supported by Cais."},
    {"'memory':32,'logConfiguration':{'logDriver':'fluentd'}", "", CLIENT,
     "containerDefinitions.logConfiguration.logDriver fluentd is not supported by Cais."},
    {"'memory':32,'logConfiguration':{'logDriver':'gelf'}", "", CLIENT,
     "containerDefinitions.logConfiguration.logDriver gelf is not supported by Cais."},
    {"'memory':32,'logConfiguration':{'logDriver':'syslog'}", "", CLIENT,
     "containerDefinitions.logConfiguration.logDriver syslog is not supported by Cais."},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file','secretOptions':[{'name':'a'}]}", "",
     CLIENT, "containerDefinitions.logConfiguration.secretOptions is not supported by Cais."},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file','options':{'max-size':'5MB',"
     "'max-file':'2','mode':'blocking'}}",
     "", FINE, NULL},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file','options':{'a':'b','c':'d'}}", "",
     CLIENT, "Log driver json-file disallows options: a, c"},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file','options':{'max-size':'much'}}", "",
     CLIENT, "Invalid log option max-size."},
    {"'memory':32,'logConfiguration':{'logDriver':'json-file','options':{'max-file':'0'}}", "",
     CLIENT, "Invalid log option max-file."},
    {"'memory':32,'logConfiguration':{'logDriver':'awslogs','options':{'awslogs-group':'g',"
     "'awslogs-region':'r','awslogs-stream-prefix':'p'}}",
     "", FINE, NULL},
    {"'memory':32,'logConfiguration':{'logDriver':'awslogs'}", "", CLIENT,
     "Log driver awslogs requires options: awslogs-region, awslogs-group"},
    {"'memory':32,'secrets':[{'name':'A','valueFrom':'b'}]", "", FINE, ""},
    {"'memory':32,'secrets':[{'name':'A'}]", "", CLIENT, "Invalid secret for container 'app'."},
    {"'memory':32,'secrets':[{'name':'A','valueFrom':'b'}],'environment':[{'name':'A'}]", "",
     CLIENT, "The secret name must be unique"},
    {"'memory':32,'environmentFiles':[{'type':'s3','value':'arn:aws:s3:::b/a.env'}]", "", FINE, ""},
    {"'memory':32,'environmentFiles':[{'type':'s3','value':'arn:aws:s3:::b/a.txt'}]", "", CLIENT,
     "Invalid environmentFiles value 'arn:aws:s3:::b/a.txt'."},
    {"'memory':32,'repositoryCredentials':{'credentialsParameter':''}", "", CLIENT,
     "repositoryCredentials.credentialsParameter should not be null or empty."},
    {"'memory':32,'readonlyRootFilesystem':true,'privileged':true,'hostname':'h','user':'nobody',"
     "'dnsServers':['1.1.1.1'],'extraHosts':[{'hostname':'a','ipAddress':'1.1.1.1'}],"
     "'dockerSecurityOptions':['no-new-privileges:false'],"
     "'ulimits':[{'name':'nofile','softLimit':1,'hardLimit':-1}],"
     "'linuxParameters':{'capabilities':{'add':['SYS_PTRACE'],'drop':['ALL']}},"
     "'systemControls':[{'namespace':'net.core.somaxconn','value':'9'}]",
     "", FINE, NULL},
    {"'memory':32,'mountPoints':[{'sourceVolume':'v','containerPath':'/v'}]",
     ",'volumes':[{'name':'v'},{'name':'h','host':{'sourcePath':'/srv'}}]", FINE, NULL},
    {"'memory':32,'mountPoints':[{'sourceVolume':'w','containerPath':'/v'}]",
     ",'volumes':[{'name':'v'}]", CLIENT, "Unknown volume 'w'."},
    {"'memory':32,'mountPoints':[{'sourceVolume':'v','containerPath':'v'}]",
     ",'volumes':[{'name':'v'}]", CLIENT, "Invalid 'containerPath' setting for container 'app'."},
    {"'memory':32", ",'volumes':[{'name':'v'},{'name':'v'}]", CLIENT, "Volume names should be"},
    {"'memory':32", ",'volumes':[{'name':'../v'}]", CLIENT, "Invalid volume name: ../v."},
    {"'memory':32", DRIVER_OPTS("'type':'tmpfs','device':'tmpfs','o':'size=9m,uid=1'"), FINE, NULL},
    {"'memory':32", DRIVER_OPTS("'type':'none','o':'bind','device':'/srv'"), FINE, NULL},
    {"'memory':32", DRIVER_OPTS("'type':'none','o':'bind','device':'srv'"), CLIENT,
     "volumes.dockerVolumeConfiguration.driverOpts other than"},
    {"'memory':32", DRIVER_OPTS("'type':'tmpfs','o':'remount'"), CLIENT,
     "volumes.dockerVolumeConfiguration.driverOpts other than"},
    {"'memory':32", DRIVER_OPTS("'type':'nfs','o':'addr=10.0.0.1','device':':/'"), CLIENT,
     "volumes.dockerVolumeConfiguration.driverOpts other than"},
    {"'memory':32", EFS("'fileSystemId':'fs-1','rootDirectory':'a..b/','transitEncryptionPort':0"),
     FINE, NULL},
    {"'memory':32", EFS(""), CLIENT, "Invalid 'fileSystemId' setting: ''."},
    {"'memory':32", EFS("'fileSystemId':'fs-1/..'"), CLIENT, "Invalid 'fileSystemId' setting"},
    {"'memory':32", EFS("'fileSystemId':'fs-1','rootDirectory':'/a/../b'"), CLIENT,
     "Invalid 'rootDirectory' setting. It should be a path without '..'"},
    {"'memory':32", EFS("'fileSystemId':'fs-1','authorizationConfig':{'accessPointId':''}"), FINE,
     NULL},
    {"'memory':32", EFS("'fileSystemId':'fs-1','authorizationConfig':{'accessPointId':'fs-1'}"),
     CLIENT, "Invalid 'accessPointId' setting"},
    {"'memory':32",
     EFS("'fileSystemId':'fs-1','rootDirectory':'/"
         "a','authorizationConfig':{'accessPointId':'fsap-1'}"),
     CLIENT, "Invalid 'rootDirectory' setting. With an access point"},
    {"'memory':32", EFS("'fileSystemId':'fs-1'},'host':{'sourcePath':'/a'"), CLIENT,
     "Only one volume configuration type should be specified."},
    {"'memory':32,'volumesFrom':[{'sourceContainer':'app'}]", "", CLIENT,
     "Invalid 'volumesFrom' setting for container 'app'. It would inherit volumes from itself."},
    {"'memory':32,'volumesFrom':[{'sourceContainer':'x'}]", "", CLIENT,
     "Invalid 'volumesFrom' setting for container 'app'. There is no container 'x'."},
    {"'memory':32,'volumesFrom':[{'sourceContainer':'b'}]},{'name':'b','image':'i','memory':32", "",
     FINE, NULL},
    {"'memory':32,'volumesFrom':[{'sourceContainer':'b'}]},{'name':'b','image':'i','memory':32,"
     "'volumesFrom':[{'sourceContainer':'app'}]",
     "", CLIENT,
     "Invalid 'volumesFrom' setting for container 'app'. It would inherit volumes from itself."},
    {"'memory':32,'linuxParameters':{'capabilities':{'add':['FLY']}}", "", CLIENT,
     "Unknown capability 'FLY'."},
    {"'memory':32,'linuxParameters':{'tmpfs':[{'containerPath':'/t'}]}", "", CLIENT,
     "Invalid tmpfs setting"},
    {"'memory':32,'systemControls':[{'namespace':'vm.swappiness','value':'9'}]", "", CLIENT,
     "Invalid systemControls setting for container 'app': 'vm.swappiness' is not"},
    {"'memory':32,'dockerSecurityOptions':['apparmor:x']", "", CLIENT,
     "containerDefinitions.dockerSecurityOptions other than no-new-privileges"},
    {"'memory':32,'extraHosts':[{'hostname':'gw','ipAddress':'gateway'}]", "", CLIENT,
     "Invalid extraHosts.ipAddress setting: 'gateway' is not an IP address."},
    {"'memory':32,'extraHosts':[{'ipAddress':'::1'}]", "", CLIENT, "Invalid extraHosts.hostname"},
    {"'memory':32,'dnsServers':['dns.example']", "", CLIENT, "Invalid dnsServers"},
    {"'memory':32,'dnsServers':['fe80::1%eth0'],'dnsSearchDomains':['.']", "", FINE, NULL},
    {"'memory':32,'dnsServers':['::1%lo\\nsearch a']", "", CLIENT, "Invalid dnsServers"},
    {"'memory':32,'hostname':'a\\n10.0.0.1 b'", "", CLIENT, "Invalid hostname"},
    {"'memory':32,'dnsSearchDomains':['']", "", CLIENT, "Invalid dnsSearchDomains"},
    {"'memory':32,'dockerLabels':{'cais.listen-variables':'no'}", "", CLIENT,
     "The docker label cais.listen-variables must be on or off"},
    {"'memory':32,'ulimits':[{'name':'core','softLimit':-2,'hardLimit':-2}]", "", CLIENT,
     "The limits of a ulimit must be 0 or greater, or -1"},
    {"'memory':64,'cpu':256", ",'cpu':'256','memory':'64'", FINE, NULL},
    {"'memory':65", ",'memory':'64'", CLIENT,
     "The 'memory' setting for container 'app' is greater than for the task."},
    {"'cpu':200},{'name':'b','image':'x','cpu':57", ",'cpu':'256','memory':'64'", CLIENT,
     "The 'cpu' settings for the containers add up to 257, but the task has only 256."},
    {"'memoryReservation':33},{'name':'b','image':'x','memoryReservation':32", ",'memory':'64'",
     CLIENT, "The 'memoryReservation' settings for the containers add up to 65"},
    {"'memory':32,'ulimits':[{'name':'core','softLimit':2,'hardLimit':1}]", "", CLIENT,
     "The softLimit of a ulimit"},
    {"'memory':32,'healthCheck':{'command':['CMD-SHELL','x'],'interval':5,'timeout':60,'retries':"
     "10,"
     "'startPeriod':0}",
     "", FINE, NULL},
    {"'memory':32,'healthCheck':{'command':['curl','x']}", "", FINE, NULL},
    {"'memory':32,'healthCheck':{'command':['CMD']}", "", CLIENT,
     "Health check command must be CMD or CMD-SHELL followed by a command, for container 'app'"},
    {"'memory':32,'healthCheck':{'command':['CMD','x'],'interval':4}", "", CLIENT,
     "Health check interval must be greater than or equal to the minimum allowed value 5 for "
     "container 'app'"},
    {"'memory':32,'healthCheck':{'command':['CMD','x'],'startPeriod':301}", "", CLIENT,
     "Health check startPeriod must be less than or equal to the maximum allowed value 300 for "
     "container 'app'"},
    {"'memory':32,'healthCheck':{'command':['CMD','x'],'timeout':1}", "", CLIENT,
     "Health check timeout must be greater than"},
    {"'memory':32,'healthCheck':{'command':['CMD','x'],'retries':11}", "", CLIENT,
     "Health check retries must be less than"},
    {"'memory':32,'restartPolicy':{'enabled':true,'ignoredExitCodes':[0],'restartAttemptPeriod':"
     "60}",
     "", FINE, NULL},
    {"'memory':32,'restartPolicy':{'restartAttemptPeriod':60}", "", CLIENT,
     "Restart policy must specify whether it is enabled for container 'app'"},
    {"'memory':32,'restartPolicy':{'enabled':true,'restartAttemptPeriod':59}", "", CLIENT,
     "Restart policy restartAttemptPeriod must be greater than or equal to the minimum allowed "
     "value 60 for container 'app'"},
    {"'memory':32,'dependsOn':[{'containerName':'b','condition':'HEALTHY'}]},{'name':'b','image':"
     "'x','memory':32,'healthCheck':{'command':['CMD','x']}",
     "", FINE, NULL},
    {"'memory':32,'dependsOn':[{'containerName':'b','condition':'HEALTHY'}]},{'name':'b','image':"
     "'x','memory':32",
     "", CLIENT, "A dependency container with HEALTHY condition must have health check configured"},
    {"'memory':32,'dependsOn':[{'containerName':'b','condition':'SUCCESS'}]},{'name':'b','image':"
     "'x','memory':32",
     "", CLIENT,
     "Invalid 'dependsOn' setting for container 'app'. The conditions COMPLETE and SUCCESS cannot "
     "be set on the essential container 'b'."},
    {"'memory':32,'dependsOn':[{'containerName':'b','condition':'START'}]", "", CLIENT,
     "Invalid 'dependsOn' setting for container 'app'. There is no container 'b'."},
    {"'memory':32,'dependsOn':[{'containerName':'b','condition':'START'}]},{'name':'b','image':"
     "'x','memory':32,'dependsOn':[{'containerName':'app','condition':'START'}]",
     "", CLIENT, "Invalid 'dependsOn' or 'links' setting. The containers wait for each other."},
    {"'memory':32,'links':['b:store']},{'name':'b','image':'x','memory':32", "", FINE, NULL},
    {"'memory':32,'links':['b']},{'name':'b','image':'x','memory':32", ",'networkMode':'awsvpc'",
     CLIENT, "Links are valid only with networkMode=bridge."},
    {"'memory':32,'links':['c:b']},{'name':'b','image':'x','memory':32", "", CLIENT,
     "Invalid 'links' setting for container 'app'. There is no container 'c'."},
    {"'memory':32,'links':['b:two words']},{'name':'b','image':'x','memory':32", "", CLIENT,
     "Invalid 'links' setting for container 'app'. 'two words' is not a valid alias."},
    {"'memory':32,'links':['b']},{'name':'b','image':'x','memory':32,'disableNetworking':true", "",
     CLIENT,
     "Invalid 'links' setting for container 'app'. The container 'b' has disableNetworking."},
    {"'memory':32,'links':['b']},{'name':'b','image':'x','memory':32,'links':['app']", "", CLIENT,
     "Invalid 'dependsOn' or 'links' setting. The containers wait for each other."},
    {"'memory':32,'portMappings':[{'containerPort':80}]", ",'networkMode':'awsvpc'", FINE, NULL},
    {"'memory':32,'portMappings':[{'containerPort':80,'hostPort':81}]", ",'networkMode':'awsvpc'",
     CLIENT, "When networkMode=awsvpc"},
    {"'memory':32,'portMappings':[{'containerPort':80}]", ",'networkMode':'none'", CLIENT,
     "Port mappings are not valid with networkMode=none."},
    {"'memory':32,'portMappings':[{'containerPortRange':'8000-8010'}]", "", FINE, NULL},
    {"'memory':32,'portMappings':[{'containerPortRange':'8010-8000'}]", "", CLIENT,
     "Invalid 'containerPortRange'"},
    {"'memory':32,'portMappings':[{'containerPortRange':'8000-8010','hostPort':1}]", "", CLIENT,
     "'containerPortRange' can not be combined"},
    {"'memory':32,'portMappings':[{'containerPortRange':'1-2'}]", ",'networkMode':'host'", CLIENT,
     "'containerPortRange' is valid only"},
    {"'memory':32",
     ",'volumes':[{'name':'a','configuredAtLaunch':true,'host':{'sourcePath':'/a'}}]", CLIENT,
     "A volume with configuredAtLaunch must have no other configuration."},
    {"'memory':32", ",'requiresCompatibilities':['EXTERNAL']", FINE, ""},
    {"'memory':32", ",'requiresCompatibilities':['FARGATE'],'memory':'512'", CLIENT,
     "Fargate requires that 'cpu' be defined at the task level."},
    {"'memory':32",
     ",'requiresCompatibilities':['FARGATE'],'cpu':'256','memory':'512','networkMode':'bridge'",
     CLIENT, "Fargate only supports network mode 'awsvpc'."},
    {"'memory':32",
     ",'requiresCompatibilities':['FARGATE'],'cpu':'256','memory':'512','pidMode':'host'", CLIENT,
     "Fargate only supports pid mode 'task'."},
    {"'memory':32,'logConfiguration':{}", "", CLIENT, "Log configuration has no logDriver."},
    {"'memory':32,'portMappings':[{'containerPort':80,'name':'-web'}]", "", CLIENT,
     "Invalid portMappings name '-web'."},
    {"'memory':32", ",'requiresCompatibilities':['FARGATE'],'cpu':'256','memory':'700'", CLIENT,
     "No Fargate configuration exists for given values."},
    {"'memory':32", ",'runtimePlatform':{'operatingSystemFamily':'WINDOWS_SERVER_2022_CORE'}",
     CLIENT, "runtimePlatform.operatingSystemFamily"},
    {"'memory':32",
     ",'runtimePlatform':{'operatingSystemFamily':'WINDOWS_SERVER_2022_CORE'},"
     "'volumes':[{'name':'data','host':{'sourcePath':'C:\\\\data'}}]",
     CLIENT, "runtimePlatform.operatingSystemFamily other than LINUX (Windows"},
    {"'memory':32", ",'tags':[{'key':''}]", PARAMETER, "Tag key can not be blank."},
};

TEST(a_task_definition_is_checked_throughout, .rows = ROWS(definitions))
{
    scope(buffer_fini) struct buffer json = {0};

    buffer_append_format(&json,
                         "{'family':'web','containerDefinitions':[{'name':'app','image':'busybox',"
                         "%s}]%s}",
                         definitions[_i].container, definitions[_i].rest);
    assert_validation(TYPE(register_task_definition), buffer_text(&json), definitions[_i].code,
                      definitions[_i].problem);
}

TEST(a_task_definition_needs_a_family_and_a_container)
{
    const ProtobufCMessageDescriptor *type = TYPE(register_task_definition);

    assert_validation(type, "{}", CLIENT, "Family should not be null or empty.");
    assert_validation(type, "{'family':'a:b'}", CLIENT, "Family contains invalid characters.");
    assert_validation(type, "{'family':'web'}", CLIENT, "Container list cannot be empty.");
    assert_validation(type,
                      "{'family':'web','ephemeralStorage':{'sizeInGiB':21},'containerDefinitions':["
                      "{'name':'a','image':'a','memory':8}]}",
                      FINE, NULL);
    assert_validation(
        type,
        "{'family':'web','ephemeralStorage':{'sizeInGiB':201},'containerDefinitions':"
        "[{'name':'a','image':'a','memory':8}]}",
        PARAMETER,
        "Invalid ephemeralStorage.sizeInGiB: 201. The value should be between 21 and 200.");
    assert_validation(type, "{'family':'web','containerDefinitions':[{}]}", CLIENT,
                      "Container.name should not be null or empty.");
    assert_validation(type,
                      "{'family':'web','containerDefinitions':[{},{},{},{},{},{},{},{},{},{},{}]}",
                      CLIENT, "A task definition cannot have more than 10 containers.");
}
