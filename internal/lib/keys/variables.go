package keys

import (
	"encoding/json"
	"errors"
)

// variablesPurpose has the claim's name and not its UID, so that the replacement of a failed claim can keep its variables.
const variablesPurpose = "variables"

// SealedVariables converts to the API's type of this name, which programs in a sandbox must not import.
type SealedVariables struct {
	KeyID  string
	Sealed []byte
}

// SealVariables encrypts the environment variables of a claim. It returns nil if there are none.
func (r Ring) SealVariables(variables map[string]string, namespace, claim string) *SealedVariables {
	if len(variables) == 0 {
		return nil
	}
	sealed := r.Newest().Cipher(variablesPurpose, namespace, claim).Seal(nil, nil, must(json.Marshal(variables)), nil)
	return &SealedVariables{KeyID: r.Newest().ID(), Sealed: sealed}
}

// OpenVariables decrypts what SealVariables has encrypted for the same claim, which may be nil.
func (r Ring) OpenVariables(sealed *SealedVariables, namespace, claim string) (variables map[string]string, _ error) {
	if sealed == nil {
		return nil, nil
	}
	seal, found := r.Find(sealed.KeyID)
	if !found {
		return nil, errors.New("the server does not have the key that encrypted them: restore that key, or release the sandbox")
	}
	plain, err := seal.Cipher(variablesPurpose, namespace, claim).Open(nil, nil, sealed.Sealed, nil)
	if err != nil {
		return nil, err
	}
	return variables, json.Unmarshal(plain, &variables)
}
