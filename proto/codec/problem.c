#include "proto/codec/problem.h"

#include <stdarg.h>
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/must.h"

/* Enough for all of Cais's messages; only quoted user input can cause truncation. */
enum { TEXT_MAX = 2048 };

static const char *const names[] = {
    [COMMAND__ERROR_CODE__ERROR_NONE] = "ServerException",
    [COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED] = "AccessDeniedException",
    [COMMAND__ERROR_CODE__ERROR_CLIENT] = "ClientException",
    [COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_CONTAINER_INSTANCES] =
        "ClusterContainsContainerInstancesException",
    [COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_SERVICES] = "ClusterContainsServicesException",
    [COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_TASKS] = "ClusterContainsTasksException",
    [COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND] = "ClusterNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_CONFLICT] = "ConflictException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER] = "InvalidParameterException",
    [COMMAND__ERROR_CODE__ERROR_SERVER] = "ServerException",
    [COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE] = "ServiceNotActiveException",
    [COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND] = "ServiceNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE] = "UnsupportedFeatureException",
    [COMMAND__ERROR_CODE__ERROR_UNKNOWN_OPERATION] = "UnknownOperationException",
    [COMMAND__ERROR_CODE__ERROR_SERIALIZATION] = "SerializationException",
    [COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN] =
        "MissingAuthenticationTokenException",
    [COMMAND__ERROR_CODE__ERROR_INCOMPLETE_SIGNATURE] = "IncompleteSignatureException",
    [COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED] = "LimitExceededException",
    [COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE] = "ResourceInUseException",
    [COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND] = "ResourceNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_TARGET_NOT_FOUND] = "TargetNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_ATTRIBUTE_LIMIT_EXCEEDED] = "AttributeLimitExceededException",
    [COMMAND__ERROR_CODE__ERROR_SERVICE_DEPLOYMENT_NOT_FOUND] =
        "ServiceDeploymentNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_TASK_SET_NOT_FOUND] = "TaskSetNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS] = "ResourceExistsException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST] = "InvalidRequestException",
    [COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND] = "ParameterNotFound",
    [COMMAND__ERROR_CODE__ERROR_PARAMETER_ALREADY_EXISTS] = "ParameterAlreadyExists",
    [COMMAND__ERROR_CODE__ERROR_PARAMETER_VERSION_NOT_FOUND] = "ParameterVersionNotFound",
    [COMMAND__ERROR_CODE__ERROR_VALIDATION] = "ValidationException",
    [COMMAND__ERROR_CODE__ERROR_OBJECT_NOT_FOUND] = "ObjectNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_INPUT] = "InvalidInput",
    [COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND] = "NamespaceNotFound",
    [COMMAND__ERROR_CODE__ERROR_NAMESPACE_ALREADY_EXISTS] = "NamespaceAlreadyExists",
    [COMMAND__ERROR_CODE__ERROR_REGISTRY_NOT_FOUND] = "ServiceNotFound",
    [COMMAND__ERROR_CODE__ERROR_REGISTRY_ALREADY_EXISTS] = "ServiceAlreadyExists",
    [COMMAND__ERROR_CODE__ERROR_INSTANCE_NOT_FOUND] = "InstanceNotFound",
    [COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_FOUND] = "OperationNotFound",
    [COMMAND__ERROR_CODE__ERROR_IN_USE] = "ResourceInUse",
    [COMMAND__ERROR_CODE__ERROR_CUSTOM_HEALTH_NOT_FOUND] = "CustomHealthNotFound",
    [COMMAND__ERROR_CODE__ERROR_RESOURCE_LIMIT_EXCEEDED] = "ResourceLimitExceeded",
    [COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT] = "UnrecognizedClientException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE] = "InvalidSignatureException",
    [COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN] = "ExpiredTokenException",
    [COMMAND__ERROR_CODE__ERROR_LOAD_BALANCER_NOT_FOUND] = "LoadBalancerNotFound",
    [COMMAND__ERROR_CODE__ERROR_LISTENER_NOT_FOUND] = "ListenerNotFound",
    [COMMAND__ERROR_CODE__ERROR_RULE_NOT_FOUND] = "RuleNotFound",
    [COMMAND__ERROR_CODE__ERROR_TARGET_GROUP_NOT_FOUND] = "TargetGroupNotFound",
    [COMMAND__ERROR_CODE__ERROR_CERTIFICATE_NOT_FOUND] = "CertificateNotFound",
    [COMMAND__ERROR_CODE__ERROR_SUBNET_NOT_FOUND] = "SubnetNotFound",
    [COMMAND__ERROR_CODE__ERROR_SSL_POLICY_NOT_FOUND] = "SSLPolicyNotFound",
    [COMMAND__ERROR_CODE__ERROR_INVALID_SECURITY_GROUP] = "InvalidSecurityGroup",
    [COMMAND__ERROR_CODE__ERROR_INVALID_TARGET] = "InvalidTarget",
    [COMMAND__ERROR_CODE__ERROR_INVALID_CONFIGURATION] = "InvalidConfigurationRequest",
    [COMMAND__ERROR_CODE__ERROR_INVALID_ACTION] = "InvalidLoadBalancerAction",
    [COMMAND__ERROR_CODE__ERROR_DUPLICATE_LOAD_BALANCER] = "DuplicateLoadBalancerName",
    [COMMAND__ERROR_CODE__ERROR_DUPLICATE_TARGET_GROUP] = "DuplicateTargetGroupName",
    [COMMAND__ERROR_CODE__ERROR_DUPLICATE_LISTENER] = "DuplicateListener",
    [COMMAND__ERROR_CODE__ERROR_PRIORITY_IN_USE] = "PriorityInUse",
    [COMMAND__ERROR_CODE__ERROR_ASSOCIATION_LIMIT] = "TargetGroupAssociationLimit",
    [COMMAND__ERROR_CODE__ERROR_INCOMPATIBLE_PROTOCOLS] = "IncompatibleProtocols",
    [COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED] = "OperationNotPermitted",
    [COMMAND__ERROR_CODE__ERROR_APPLICATION_NOT_FOUND] = "ApplicationDoesNotExistException",
    [COMMAND__ERROR_CODE__ERROR_APPLICATION_EXISTS] = "ApplicationAlreadyExistsException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_GROUP_NOT_FOUND] =
        "DeploymentGroupDoesNotExistException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_GROUP_EXISTS] = "DeploymentGroupAlreadyExistsException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_FOUND] = "DeploymentDoesNotExistException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_COMPLETED] = "DeploymentAlreadyCompletedException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_READY] = "DeploymentIsNotInReadyStateException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_LIMIT] = "DeploymentLimitExceededException",
    [COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_CONFIG_NOT_FOUND] =
        "DeploymentConfigDoesNotExistException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_APPLICATION_NAME] = "InvalidApplicationNameException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_DEPLOYMENT_GROUP_NAME] =
        "InvalidDeploymentGroupNameException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_DEPLOYMENT_ID] = "InvalidDeploymentIdException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_REVISION] = "InvalidRevisionException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_ECS_SERVICE] = "InvalidECSServiceException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_TARGET_GROUP_PAIR] = "InvalidTargetGroupPairException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_LOAD_BALANCER_INFO] = "InvalidLoadBalancerInfoException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_BLUE_GREEN] =
        "InvalidBlueGreenDeploymentConfigurationException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_DEPLOYMENT_STYLE] = "InvalidDeploymentStyleException",
    [COMMAND__ERROR_CODE__ERROR_INVALID_TRAFFIC_ROUTING] =
        "InvalidTrafficRoutingConfigurationException",
    [COMMAND__ERROR_CODE__ERROR_SERVICE_MAPPING_LIMIT] = "ECSServiceMappingLimitExceededException",
    [COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY] = "MalformedPolicyDocument",
    [COMMAND__ERROR_CODE__ERROR_UNMODIFIABLE_ENTITY] = "UnmodifiableEntity",
    [COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_FOUND] = "RepositoryNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_REPOSITORY_EXISTS] = "RepositoryAlreadyExistsException",
    [COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_EMPTY] = "RepositoryNotEmptyException",
    [COMMAND__ERROR_CODE__ERROR_IMAGE_NOT_FOUND] = "ImageNotFoundException",
    [COMMAND__ERROR_CODE__ERROR_IMAGE_TAG_EXISTS] = "ImageTagAlreadyExistsException",
};

Command__Problem *problem_new(Command__ErrorCode code, const char *format, ...)
{
    Command__Problem *problem = mem_new(Command__Problem);
    char text[TEXT_MAX];
    va_list args;
    int len;

    must(code != COMMAND__ERROR_CODE__ERROR_NONE);
    va_start(args, format);
    len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    must(len >= 0);

    command__problem__init(problem);
    problem->code = code;
    problem->text = mem_string(text);
    return problem;
}

void problem_free(Command__Problem *problem)
{
    if (problem)
        command__problem__free_unpacked(problem, NULL);
}

void problem_add_resource(Command__Problem *problem, const char *id)
{
    size_t count = problem->n_resource_ids;

    problem->resource_ids =
        mem_resize(problem->resource_ids, count + 1, sizeof problem->resource_ids[0]);
    problem->resource_ids[count] = mem_string(id);
    problem->n_resource_ids = count + 1;
}

const char *problem_name(Command__ErrorCode code)
{
    size_t row = (size_t)code;

    if (row >= sizeof names / sizeof names[0] || !names[row])
        row = COMMAND__ERROR_CODE__ERROR_SERVER;
    return names[row];
}

int problem_status(Command__ErrorCode code)
{
    return names[COMMAND__ERROR_CODE__ERROR_SERVER] == problem_name(code) ? 500 : 400;
}
