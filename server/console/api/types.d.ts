// The response members that the console reads. proto/ defines and documents all of them.
// Times are seconds since the epoch, unless their names end with Ms.

interface Call {
    service: 'acm' | 'cais' | 'cloudtrail' | 'ec2' | 'ecs' | 'elasticloadbalancing' | 'fis' | 'logs' | 'monitoring' |
             'servicediscovery' | 'sqs';
    operation: string; request: object;
}
interface Key { id: string; name: string; token: string; days: Record<string, CryptoKey>; endsAt: number }
/** Returns a request's headers, or null if the session has ended. */
type Signer = (request: { service: string; target: string; body: string; now: number; method?: string; path?: string }) =>
    Promise<Record<string, string> | null>;

interface ManagerStatus { name: string; version: string; leader_name: string; serves: boolean; applied_index: number }

// ---- operator.proto

type Condition = 'FAILING' | 'WAITING' | 'DEGRADED' | 'DEPLOYING' | 'SCALING' | 'STEADY';

interface ServiceSummary {
    cluster: string; name: string; condition: Condition; problem?: string; taskDefinition?: string;
    desiredCount: number; runningCount: number; pendingCount: number;
}
interface WorkerSummary {
    name: string; id: string; cluster: string; status: string; connected: boolean;
    runningTasks: number; pendingTasks: number; capacityProvider?: string; impairment?: string;
    cpu: number; memory: number; reservedCpu: number; reservedMemory: number;
    tasks: { name: string; count: number }[];
}
interface ZoneSummary {
    name: string; status: string; workerCount: number; lostWorkers: number; runningTasks: number;
    pendingTasks: number; matchingWorkers: number; workers: WorkerSummary[];
}
interface Overview {
    zones: ZoneSummary[]; services: ServiceSummary[];
    serviceCount: number; troubledServices: number; matchingServices: number;
}
interface TaskSummary {
    id: string; cluster: string; group: string; taskDefinition: string; worker?: string; workerId?: string;
    zone?: string; lastStatus: string; desiredStatus: string; unhealthy?: boolean; createdAt: number;
    stoppedAt?: number; stoppedReason?: string; member?: number; silent?: boolean;
}
interface TaskSummaries { tasks: TaskSummary[]; next?: number }
interface TaskOutput {
    task: string; pieces: { container: string; standardError: boolean; text: string; writtenAt?: number }[];
    cursor?: string; more?: boolean; problem?: string;
}
interface Manager {
    name: string; zone: string; address: string; role: string; leader?: boolean; silentMs?: number;
    lag?: number; release?: string; diskFull?: boolean; certificateEndsAt?: number;
}
interface Managers { leader: string; term: number; managers: Manager[] }
interface StateChange {
    number: number; time: number; kind: string; cluster: string; service?: string; id?: string;
    eventName?: string; lastStatus?: string; desiredStatus?: string; status?: string;
    agentConnected?: boolean; worker?: string; failure?: string;
}
interface BackupFailure { failedAt: number; manager: string; reason: string }
interface Backups {
    backups: { name: string; createdAt: number; manager: string; directory?: string; copy?: string;
               bytes: number; enciphered?: boolean }[];
    lastSuccessAt?: number; lastCopyAt?: number; failure?: BackupFailure; copyFailure?: BackupFailure;
    schedule?: string; nextDueAt?: number; keep?: number; copy?: string;
}
interface CostRow {
    since: number; cluster?: string; service?: string; family?: string; launchType?: string; spot?: boolean;
    zone?: string; taskHours: number; vcpuHours: number; gbHours: number; gpuHours: number;
    usedVcpuHours: number; usedGbHours: number; cost?: number; unpriced?: boolean;
}
interface CostAdvice {
    cluster: string; service?: string; family?: string; cpu: number; memory: number; peakCpu: number;
    peakMemory: number; advisedCpu: number; advisedMemory: number; saving?: number;
}
interface Cost {
    since: number; until: number; nextSince?: number; currency?: string; rows: CostRow[]; advice: CostAdvice[];
    periods: { since: number; until: number; recordedSeconds?: number; missingSeconds?: number }[];
    silentManagers: string[];
}
interface Prices {
    currency?: string;
    prices: { launchType?: string; spot?: boolean; zone?: string; vcpuHour?: number; gbHour?: number; gpuHour?: number }[];
}

// ---- operator_services.proto

interface ServiceProblem { kind: string; text: string; alarm?: string }
interface Replication {
    primary?: number; survivesFailure: boolean; outage?: string; risk?: string;
    replicas: { member: number; state: string; worker?: string; zone?: string; lagBytes?: number; diskPercent?: number; problem?: string }[];
}
interface ServiceCondition extends Omit<ServiceSummary, 'problem'> {
    problems: ServiceProblem[]; addresses: string[]; targetGroupArns: string[]; replication?: Replication;
    alarms: { name: string; state: string; description?: string }[];
}

// ---- operator_volumes.proto

interface VolumeCopy {
    worker?: string; workerId?: string; workerState: string; state: string; sizeBytes?: number; startedEmpty: boolean;
    problem?: string; users: { task: string; service?: string; since: number }[]; userCount: number;
}
interface Volume {
    name: string; cluster: string; copies: VolumeCopy[]; copyCount: number; job?: { kind: string };
    backedUpAt?: number; backupProblem?: string; troubles: string[];
    standby?: string; standbyCopy?: { worker?: string; currentAt: number };
}
interface Volumes { volumes: Volume[]; nextToken?: string }
interface Waits { waits: { member?: number; since: number; text: string }[]; waitCount: number }

// ---- ecs.proto

interface Deployment {
    id: string; status: string; taskDefinition: string; runningCount: number; pendingCount: number;
    desiredCount?: number; computedDesiredCount?: number; failedTasks?: number; createdAt: number;
    rolloutState?: string; rolloutStateReason?: string;
}
interface Service {
    serviceArn: string; serviceName: string; status: string; taskDefinition?: string; desiredCount: number; runningCount: number;
    pendingCount: number; schedulingStrategy: string; deploymentController: { type: string };
    deployments?: Deployment[]; taskSets?: Deployment[]; events: { id: string; createdAt: number; message: string }[];
    loadBalancers?: { targetGroupArn: string }[];
}
interface RevisionShare { arn: string; requestedProductionTrafficWeight?: number }
interface ServiceDeployment {
    serviceDeploymentArn: string; status: string; statusReason?: string; lifecycleStage?: string;
    createdAt: number; targetServiceRevision: RevisionShare; sourceServiceRevisions?: RevisionShare[];
    rollback?: { startedAt: number }; lifecycleHookDetails?: { hookId: string; status: string }[];
}
interface Container {
    name: string; image: string; lastStatus: string; healthStatus?: string; exitCode?: number; reason?: string;
    networkBindings?: { bindIP: string; hostPort: number }[]; networkInterfaces?: { privateIpv4Address: string }[];
}
interface Task {
    taskArn: string; taskDefinitionArn: string; group: string; lastStatus: string; desiredStatus: string;
    healthStatus?: string; cpu?: string; memory?: string; createdAt: number; startedAt?: number; stoppedAt?: number;
    pullStartedAt?: number; pullStoppedAt?: number; stoppedReason?: string; containers: Container[];
}
interface ContainerDefinition { name: string; dependsOn?: { containerName: string; condition: string }[] }

// ---- elbv2.proto

interface LoadBalancer { LoadBalancerArn: string; LoadBalancerName: string; DNSName: string; Type: string }
interface Listener { ListenerArn: string; Protocol: string; Port: number }
interface ListenerRule {
    RuleArn: string; Conditions?: { Field: string; Values?: string[] }[];
    Actions: { Type: string; FixedResponseConfig?: { StatusCode: string };
               ForwardConfig?: { TargetGroups: { TargetGroupArn: string; Weight: number }[] } }[];
}
interface TargetGroup { TargetGroupArn: string; TargetGroupName: string; LoadBalancerArns?: string[] }
interface TargetHealth {
    Target: { Id: string; Port: number; AvailabilityZone?: string }; TargetHealth: { State: string; Description?: string };
}

// ---- ec2.proto

interface IpPermission {
    IpProtocol: string; FromPort?: number; ToPort?: number;
    IpRanges?: { CidrIp: string }[]; Ipv6Ranges?: { CidrIpv6: string }[]; Groups?: { GroupId: string }[];
}

// ---- cloudtrail.proto

interface AuditEvent { EventId: string; EventName: string; EventTime: number; Username?: string; CloudTrailEvent: string }

// ---- acm.proto

interface Certificate {
    CertificateArn: string; DomainName: string; Status: string; Type: string; InUse: boolean; NotBefore?: number; NotAfter?: number;
    RenewalEligibility?: string;
}
interface Certificates { CertificateSummaryList?: Certificate[]; NextToken?: string }

// ---- cloudwatch.proto

interface Metric { Namespace: string; MetricName: string; Dimensions?: { Name: string; Value: string }[] }
interface MetricQuery {
    Id: string; Label?: string; Expression?: string; ReturnData?: boolean; Period?: number;
    MetricStat?: { Metric: Metric; Period: number; Stat?: string };
}
interface Alarm extends Partial<Metric> {
    AlarmName: string; AlarmDescription?: string; StateValue: string; StateReason?: string;
    StateUpdatedTimestamp?: number; Statistic?: string; ExtendedStatistic?: string; Threshold?: number;
    ComparisonOperator?: string; AlarmRule?: string; Period?: number; EvaluationPeriods?: number;
    DatapointsToAlarm?: number; Metrics?: MetricQuery[];
}

// ---- server/lab/status.h, server/lab/console_backend/live_timeline.h

interface LabNode { name: string; zone: string; state: string; role?: string; tasks?: number; off?: boolean }
interface LabFault {
    kind: string; zone?: string; a?: string; b?: string; one_way?: boolean; delay_ms?: number;
    number?: number; statement?: string; part_of?: number;
}
interface FaultKind { kind: string; usage: string; summary: string; lasts: boolean; why_not: string | null; misses: string | null }
interface LabStatus { leader: string | null; managers: LabNode[]; workers: LabNode[]; faults: LabFault[] }
interface Seen { leader: string | null; zones: Record<string, number>; services: Record<string, boolean | null> }
interface Timeline {
    now: number; looks: { at: number; seen: Seen | null }[]; orders: { at: number; verb: string; args?: string[] }[];
    faults: { at: number; number: number; statement?: string }[];
}
