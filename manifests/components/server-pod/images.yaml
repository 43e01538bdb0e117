# Lets the images of a kustomization name the image sandbox-tools, which no container of the server runs.
images:
  - path: spec/template/metadata/annotations/sandbox.omnia\/tools-image
