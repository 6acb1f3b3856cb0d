"""The fields of the group batch."""

FIELDS = """
Job                              Runs pods until a number of them have succeeded.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          JobSpec = {}
  status                         JobStatus
JobSpec
  completions                    int32(0..)            The number of pods that must succeed.
  parallelism                    int32(0..)            The number of pods that may run at the same time.
  template!                      PodTemplateSpec cached = {}
                                                       Describes the pods to create. Its restartPolicy is Never or
                                                       OnFailure.
  backoffLimit                   int32(0..)            The number of retries after which the Job has failed.
  activeDeadlineSeconds          int64(0..)            Seconds after its start at which the Job is stopped and fails.
  ttlSecondsAfterFinished        int32(0..)            Seconds after its end at which the Job is deleted; it stays if
                                                       this is missing.
  suspend                        bool                  While true, no pods run.
  completionMode                 Indexed|NonIndexed    Indexed gives each pod a number, from 0 to completions - 1, and
                                                       needs one success for every number.
  selector                       LabelSelector         Finds the pods of the Job. Set by the server.
  manualSelector                 bool                  If true, `selector` and the labels of the template are used as
                                                       they are written.
  podFailurePolicy               PodFailurePolicy      What to do about certain failures, instead of counting them
                                                       towards backoffLimit.
  podReplacementPolicy           Failed|TerminatingOrFailed
                                                       When a pod is replaced: as soon as it is being deleted, or only
                                                       after it has failed.
  successPolicy                  SuccessPolicy         When an Indexed Job counts as successful before all numbers have
                                                       succeeded.
  backoffLimitPerIndex           int32(0..)            The number of retries for each number of an Indexed Job.
  maxFailedIndexes               int32(0..)            How many numbers of an Indexed Job may fail before the whole Job
                                                       fails.
  managedBy                      ruled                 The controller that manages the Job, if it is not the built-in
                                                       one.
  scheduling                     object                How its pods are scheduled as a group. Has no effect in this
                                                       cluster.
PodFailurePolicy
  rules                          [PodFailurePolicyRule] max 20  The first rule that matches a failed pod applies.
PodFailurePolicyRule
  action!                        Count|FailIndex|FailJob|Ignore
                                                       FailJob ends the Job, FailIndex gives up the pod's number, Ignore
                                                       retries without counting, Count counts as usual.
  onExitCodes                    PodFailurePolicyOnExitCodesRequirement  Matches exit codes of containers.
  onPodConditions                [PodFailurePolicyOnPodConditionsPattern] max 20  Matches conditions of the pod.
PodFailurePolicyOnExitCodesRequirement
  containerName                  ruled                 The container; all containers if it is missing.
  operator!                      In|NotIn              Whether the exit code must be among `values` or must not.
  values                         [int32] set max 255   Exit codes in ascending order.
PodFailurePolicyOnPodConditionsPattern
  type!0                         qualified-name        The type of the condition.
  status?                        False|True|Unknown = "True"  The status of the condition.
SuccessPolicy
  rules!                         [SuccessPolicyRule] max 20  The Job is successful as soon as one rule holds.
SuccessPolicyRule
  succeededIndexes               text(..65536)         Numbers that must succeed, such as 0,2-4.
  succeededCount                 int32(0..)            How many numbers must succeed: of succeededIndexes, or of all.
JobStatus
  conditions                     [Condition] by type repeats atomic
                                                       Complete, Failed or Suspended, and others on the way there.
  startTime                      time                  When the Job was started.
  completionTime                 time                  When the Job succeeded.
  active                         int32(0..)            Pods that have not ended.
  ready                          int32(0..)            Pods that are ready.
  succeeded                      int32(0..)            Pods that have succeeded.
  failed                         int32(0..)            Pods that have failed.
  terminating                    int32(0..)            Pods that are being deleted.
  completedIndexes               ruled                 Numbers that have succeeded, such as 0,2-4.
  failedIndexes                  ruled                 Numbers that have failed for good.
  uncountedTerminatedPods        UncountedTerminatedPods  Ended pods that `succeeded` and `failed` do not include yet.
UncountedTerminatedPods
  succeeded                      [ruled] set           The uids of the pods that have succeeded.
  failed                         [ruled] set           The uids of the pods that have failed.

CronJob                          Creates Jobs on a schedule.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          CronJobSpec = {}
  status                         CronJobStatus
CronJobSpec
  schedule!                      ruled                 Minute, hour, day of the month, month and day of the week, such
                                                       as "0 3 * * 1-5"; or @hourly, @daily and so on.
  timeZone                       ruled                 The time zone of the schedule, such as Europe/Berlin; that of the
                                                       controller if it is missing.
  jobTemplate!                   JobTemplateSpec = {}  Describes the Jobs to create.
  concurrencyPolicy?             Allow|Forbid|Replace = Allow
                                                       What to do if the last Job still runs: Allow starts another one,
                                                       Forbid skips it, Replace stops the old one.
  suspend                        bool = false          While true, no Jobs are created.
  startingDeadlineSeconds        int64(0..)            A Job that is late by more seconds than this is skipped.
  successfulJobsHistoryLimit     int32(0..) = 3        The number of successful Jobs to keep.
  failedJobsHistoryLimit         int32(0..) = 1        The number of failed Jobs to keep.
JobTemplateSpec
  metadata                       ObjectMeta unchecked  Labels and annotations for the Jobs.
  spec                           JobSpec = {}          The desired state of the Jobs.
CronJobStatus
  active                         [ObjectReference]     Jobs that still run.
  lastScheduleTime               time                  When a Job was last created.
  lastSuccessfulTime             time                  When a Job last succeeded.
"""
