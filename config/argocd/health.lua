-- Argo CD health check for openstack.k8s.io resources. It uses the conditions only if the status matches the current
-- spec.
local status = obj.status or {}
if status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "Waiting for the operator to reconcile the latest spec" }
end

local conditions = {}
for _, condition in ipairs(status.conditions or {}) do
  conditions[condition.type] = condition
end

-- The first condition that is True determines the health status.
local order = {
  { "Paused", "Suspended" },
  { "Stalled", "Degraded" },
  { "Degraded", "Degraded" },
  { "Progressing", "Progressing" },
  { "Ready", "Healthy" },
}
for _, entry in ipairs(order) do
  local condition = conditions[entry[1]]
  if condition ~= nil and condition.status == "True" then
    if entry[2] == "Degraded" then
      local command = "kubectl openstack why -n " .. obj.metadata.namespace
      return { status = "Degraded", message = (status.diagnosis or condition.message) .. " (Details: " .. command .. ")" }
    end
    return { status = entry[2], message = condition.message }
  end
end
return { status = "Progressing", message = status.waitingFor or "" }
