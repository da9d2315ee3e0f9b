{{- /* files/crds is made from crds/yaml; a test keeps them equal. A definition of another release is left to it. */}}
{{- if .Values.crds.enabled }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $there := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $crd.metadata.name }}
{{- if not (include "millrace.otherRelease" (list $ $there)) }}
{{- if not $.Values.crds.keep }}{{ $_ := unset $crd.metadata "annotations" }}{{ end }}
{{- $_ := set $crd.metadata "labels" (include "millrace.labels" $ | fromYaml) }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
{{- end }}
