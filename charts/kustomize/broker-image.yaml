# Makes `images` of an overlay change MILLRACE_BROKER_IMAGE too, from which the operator takes the brokers' image.
# kustomize changes only a value that is the name of the overlay's image, with or without a tag.
images:
  - kind: Deployment
    path: spec/template/spec/containers[]/env[]/value
