# Lets the images of a kustomization name the images sandbox-tools and sandbox-egress, which no container of the server runs.
images:
  - path: spec/template/metadata/annotations/sandbox.omnia\/tools-image
  - path: spec/template/metadata/annotations/sandbox.omnia\/egress-image
