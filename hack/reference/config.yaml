# What crd-ref-docs reads besides the templates; see hack/update-docs.sh.
processor:
  ignoreTypes:
    - "v1alpha1\\..*List$"
    - "omnia/v1alpha1\\.Connection(Spec)?$" # deprecated, and in no scheme
    - "meta/v1\\.TypeMeta$" # its two fields are written by the template
render:
  kubernetesVersion: "1.37"
