"""The fields of events.k8s.io/v1 Events."""

FIELDS = """
EventV1                          Something that happened to an object. Events are deleted after about an hour.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  eventTime                      micro-time            When it happened first.
  series                         EventSeries           Set if the event is repeated.
  reportingController            text                  The component that reported the event, such as
                                                       kubernetes.io/kubelet.
  reportingInstance              text                  The instance of that component, such as the name of the node.
  action                         text                  What was done or failed.
  reason                         text                  Why, as one CamelCase word.
  regarding                      ObjectReference       The object that the event is about.
  related                        ObjectReference       A second object that the event is about.
  note                           text                  What happened, for people.
  type?                          ruled                 Normal, or Warning for a possible problem.
  deprecatedSource               EventSource           The field `source` of the core group's Event.
  deprecatedFirstTimestamp       time                  The field `firstTimestamp` of the core group's Event.
  deprecatedLastTimestamp        time                  The field `lastTimestamp` of the core group's Event.
  deprecatedCount                int32                 The field `count` of the core group's Event.
"""
