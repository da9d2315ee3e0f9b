# A merge patch for Argo CD's ConfigMap argocd-cm: the health of Millrace's resources. See docs/install.md#gitops.
# Each kind has its own key. A wildcard would need the key resource.customizations, and replace what you have there.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.millrace.dev_BrokerCluster: &health |
    -- Argo CD does not load Lua's string library for this script.
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the operator to read the spec" }
    end

    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local ready = conditions.Ready

    local function is(condition, value)
      return condition ~= nil and condition.status == value
    end

    local function health(state, condition)
      return { status = state, message = condition.reason .. ": " .. condition.message }
    end

    -- A healthy roll leaves topics and queues degraded but available, which must not fail a sync.
    if is(conditions.Paused, "True") then
      return health("Suspended", conditions.Paused)
    elseif is(conditions.Stopped, "True") then
      return health("Suspended", conditions.Stopped)
    elseif is(conditions.Stalled, "True") then
      return health("Degraded", conditions.Stalled)
    elseif is(conditions.Degraded, "True") and is(conditions.Available, "False") then
      return health("Degraded", conditions.Available)
    elseif ready == nil then
      return { status = "Progressing", message = "Waiting for the condition Ready" }
    elseif ready.status ~= "True" then
      return health("Progressing", ready)
    elseif ready.reason == "UpdatePaused" then
      return health("Suspended", ready)
    end
    return health("Healthy", ready)
  resource.customizations.health.millrace.dev_Backup: *health
  resource.customizations.health.millrace.dev_ConsumerGroup: *health
  resource.customizations.health.millrace.dev_EventContract: *health
  resource.customizations.health.millrace.dev_Exchange: *health
  resource.customizations.health.millrace.dev_Queue: *health
  resource.customizations.health.millrace.dev_Restore: *health
  resource.customizations.health.millrace.dev_Link: *health
  resource.customizations.health.millrace.dev_Schema: *health
  resource.customizations.health.millrace.dev_Topic: *health
  resource.customizations.health.millrace.dev_User: *health
